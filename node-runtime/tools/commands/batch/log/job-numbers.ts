// Numbers the jobs of a batch. A logged job keeps its number, although the lists may have grown around it.
import { PlumpError } from '../../../../common/base/errors.ts';
import type { CommandFor, LoggedCommands } from './logged-commands.ts';

/** Jobs are held back until it is known which numbers are free. */
const MAX_HELD = 200_000;

export interface Unnumbered {
  /** Its place in the lists, from 1. */
  readonly position: number;
  readonly commandFor: CommandFor;
}

export interface Numbering<Entry> {
  readonly logged: LoggedCommands;
  /** The name of the job log. */
  readonly file: string;
  /** Two jobs with one command can have different tags, and the log does not have those. */
  readonly lacksTags: boolean;
  /** Returns true if it has dealt with a logged job, which then need not be held. */
  skips(entry: Entry, seq: number): boolean;
}

/**
 * Yields the entries that are not skipped in their order. A job has the number of its place while the lists agree with
 * the log. Otherwise a new job gets one above all in the log, because scripts take seeds and file names from it.
 * @throws PlumpError PLUMP_INPUT if the lists have changed and lack a logged job, as after an edit of the command
 */
export async function* numbered<Entry extends Unnumbered>(
  entries: AsyncIterable<Entry>,
  numbering: Numbering<Entry>,
): AsyncGenerator<readonly [Entry, number]> {
  const { logged } = numbering;
  let held: { readonly entry: Entry; readonly seq: number | undefined }[] = [];
  let hasChanged = false;
  let highest = logged.highest;
  const hold = (entry: Entry, seq: number | undefined) => {
    if (seq === undefined && hasChanged) checkIsDistinct(entry, numbering);
    if (seq === undefined || !numbering.skips(entry, seq)) held.push({ entry, seq });
  };
  const searchAgain = () => {
    const found = held.map(({ entry, seq }) => ({ entry, seq: seq ?? logged.claim(entry.commandFor) }));
    hasChanged ||= found.some(({ seq }, at) => seq !== held[at]?.seq);
    held = [];
    for (const { entry, seq } of found) hold(entry, seq);
  };
  const release = () =>
    held.splice(0).map(({ entry, seq }) => [entry, seq ?? (hasChanged ? ++highest : entry.position)] as const);

  for await (const entry of entries) {
    const { position, commandFor } = entry;
    const isInPlace = !hasChanged && logged.claimAt(position, commandFor);
    if (!hasChanged && logged.awaits(position)) {
      hasChanged = true;
      searchAgain();
    }
    hold(entry, isInPlace ? position : hasChanged ? logged.claim(commandFor) : undefined);
    if (!logged.isComplete && held.length < MAX_HELD) continue;
    if (!logged.isComplete && hasChanged) throw missingJob(numbering, ` among the first ${MAX_HELD} new ones`);
    yield* release();
  }
  if (!logged.isComplete && !hasChanged) searchAgain();
  if (!logged.isComplete && hasChanged) throw missingJob(numbering, '');
  yield* release();
}

function checkIsDistinct<Entry>(entry: Unnumbered, { logged, file, lacksTags }: Numbering<Entry>): void {
  if (lacksTags && logged.includes(entry.commandFor))
    throw new PlumpError('PLUMP_INPUT', `${file} does not tell which of several jobs with one command is the new one`, {
      hint: 'add the new job at the end of the batch, or use another job log',
    });
}

function missingJob<Entry>({ logged, file }: Numbering<Entry>, where: string): PlumpError {
  const message = `job ${logged.missing} in ${file} is not a job of this batch${where}`;
  return new PlumpError('PLUMP_INPUT', `${message}, so the command or an argument has changed`, {
    hint: "keep the command, the tag and all earlier arguments, or remove the changed jobs' lines from the log; a table's cells keep their spaces only with --trim n",
  });
}
