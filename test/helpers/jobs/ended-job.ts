// The record of an ended job for tests.
import type { EndedJob } from '#runtime/common/model/history.ts';

export function endedJob(changes: Partial<EndedJob> & Pick<EndedJob, 'time'>): EndedJob {
  return {
    started: changes.time - 4000,
    job: '0a1b2c3d',
    pid: 4711,
    uid: 1000,
    hosts: ['n1', 'n2'],
    queuedMs: 500,
    elapsedMs: 4000,
    cpuMs: 3900,
    peakBytes: 100 * 2 ** 20,
    status: 0,
    cause: 'exit',
    text: '',
    argv: ['make', 'all'],
    ...changes,
  };
}
