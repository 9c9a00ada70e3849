// Makes untrusted names safe to show in messages.

/** Replaces control characters with `?` and shortens the text to 80 characters. */
export function printable(text: string): string {
  const clean = withoutControls(text);
  return clean.length > 80 ? `${clean.slice(0, 77)}...` : clean;
}

/** Replaces control characters with `?`. */
export function withoutControls(text: string): string {
  return text.replace(/[^\x20-\x7e\u00a0-\uffff]/g, '?');
}
