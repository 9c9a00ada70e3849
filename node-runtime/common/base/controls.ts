// Makes untrusted text safe to print on a terminal.

/** Replaces control characters with spaces, or with `?` where their position matters, as in a file name. */
export function withoutControls(text: string, replacement: ' ' | '?' = ' '): string {
  return text.replace(/\p{Cc}/gu, replacement);
}
