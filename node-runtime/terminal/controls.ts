// Makes untrusted text safe to print on a terminal.

/** Replaces control characters with spaces. */
export function withoutControls(text: string): string {
  return text.replace(/\p{Cc}/gu, ' ');
}
