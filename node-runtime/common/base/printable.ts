// Makes untrusted names safe to show in messages.
import { withoutControls } from './controls.ts';

/** Replaces control characters with `?` and shortens the text to 80 characters. */
export function printable(text: string): string {
  const clean = withoutControls(text, '?');
  return clean.length > 80 ? `${clean.slice(0, 77)}...` : clean;
}
