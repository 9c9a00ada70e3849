// Makes untrusted text safe to print on a terminal.

/** These change the order in which the following text is shown. */
export const DIRECTION_CONTROLS: RegExp = /[\u202a-\u202e\u2066-\u2069]/g;

/** Replaces control characters with spaces, or with `?` where their position matters, as in a file name. */
export function withoutControls(text: string, replacement: ' ' | '?' = ' '): string {
  return text.replace(/\p{Cc}/gu, replacement).replace(DIRECTION_CONTROLS, replacement);
}
