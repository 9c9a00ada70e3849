// Makes text from a guest safe to display.
import { textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';

const MAX_LENGTH = 500;

/** The text may contain file names, which are arbitrary bytes of arbitrary length. */
export function displayable(reason: string): string {
  return withoutControls(textOf(reason), '?').slice(0, MAX_LENGTH);
}
