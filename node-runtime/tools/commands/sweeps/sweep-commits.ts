// Keeps a sweep's job log and its two output files consistent, although a power cut can come between any two writes.
import { closeSync, fdatasyncSync, fstatSync, ftruncateSync, openSync, statSync, writeSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import type { Store } from '../../client/store/store.ts';
import { markOf, type SweepMark, type SweepRow } from '../../client/store/sweep-rows.ts';
import type { BeginCommit } from '../batch/job-recorder.ts';

/** The supervisor has opened the output files as these descriptors. */
const OUTPUTS = [1, 2];

/** The commit point of a group of jobs is the write of the mark. It follows their output, and precedes their log lines. */
export function commitsOf(store: Store, number: number): BeginCommit {
  return () => {
    const outputBytes = OUTPUTS.map((fd) => fstatSync(fd).size);
    return (lines, logBytes) => {
      const mark: SweepMark = { lines, logBytes, outputBytes };
      flushOutput();
      store.run('UPDATE sweeps SET mark = ? WHERE number = ?', JSON.stringify(mark), number);
    };
  };
}

export function flushOutput(): void {
  for (const fd of OUTPUTS) fdatasyncSync(fd);
}

/** Removes the output of the jobs after the last commit, which will run again. */
export function restoreOutput(row: SweepRow): void {
  const { outputBytes } = markOf(row);
  for (const [index, fd] of OUTPUTS.entries()) ftruncateSync(fd, Math.min(outputBytes[index] ?? 0, fstatSync(fd).size));
}

/** Writes the lines of the last commit again. @throws PlumpError PLUMP_INPUT if older ones are missing */
export function restoreLog(row: SweepRow): void {
  const { lines, logBytes } = markOf(row);
  const size = statSync(row.joblog, { throwIfNoEntry: false })?.size ?? 0;
  if (size < logBytes || size > logBytes + lines.length)
    throw new PlumpError('PLUMP_INPUT', `the job log ${row.joblog} was changed or deleted while the sweep needed it`);
  using cleanUp = new DisposableStack();
  const fd = cleanUp.adopt(openSync(row.joblog, 'r+'), closeSync);
  writeSync(fd, lines, logBytes, 'latin1');
  fdatasyncSync(fd);
}
