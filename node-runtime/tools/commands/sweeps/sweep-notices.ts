// Tells whoever looks at a sweep why it waits, and which of its programs were edited.
import { withoutControls } from '../../../common/base/controls.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { editNotices } from '../../../common/display/sweep-text.ts';
import type { Store } from '../../client/store/store.ts';
import { type SweepRow, sweepView } from '../../client/store/sweep-rows.ts';

/** Returns a function that prints each notice about a sweep once. */
export function noticePrinter(store: Store, io: Io): (row: SweepRow) => void {
  const printed = new Set<string>();
  return (row) => {
    const reason = row.ended === null ? (store.trouble ?? row.text) : null;
    const waits = reason === null ? [] : [`sweep ${row.number} waits: ${reason}`];
    for (const notice of [...waits, ...editNotices(sweepView(row))]) {
      if (!printed.has(notice)) io.err(`plumpos: ${withoutControls(notice)}`);
      printed.add(notice);
    }
  };
}
