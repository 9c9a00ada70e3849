// The resolutions of the history, and how fine samples are averaged into coarse ones.
import type { HistorySample, MemberSample } from '../../../common/model/history.ts';

/** The intervals of the three resolutions, in seconds, finest first. Each divides the next. */
export const INTERVALS = [5, 120, 3600] as const;

/** The number of samples that each resolution keeps: an hour, a day and 30 days of recording. */
export const SAMPLES_KEPT = 720;

/** The jobs of one user. */
export type UserSample = readonly [uid: number, running: number, queued: number];

/** A sample as it is stored, with the job counts of every user. */
export interface StoredSample extends Omit<HistorySample, 'running' | 'queued'> {
  readonly users: readonly UserSample[];
}

/** Returns the start of the interval that contains `time`. */
export function intervalStart(time: number, seconds: number): number {
  return time - (time % (seconds * 1000));
}

/** Averages the samples of one interval. A member's values are averaged over the samples that contain it. */
export function averaged(samples: readonly StoredSample[], time: number, seconds: number): StoredSample {
  const members = new Map<string, { count: number; sums: [number, number, number, number, number, number] }>();
  const users = new Map<number, readonly [running: number, queued: number]>();
  for (const sample of samples) {
    // Indexing is several times faster than destructuring in the agent, which V8 only interprets.
    for (const row of sample.members) {
      let member = members.get(row[0]);
      if (member === undefined) members.set(row[0], (member = { count: 0, sums: [0, 0, 0, 0, 0, 0] }));
      const { sums } = member;
      member.count++;
      sums[0] += row[1];
      sums[1] = Math.max(sums[1], row[2]);
      sums[2] += row[3];
      sums[3] += row[4];
      sums[4] = Math.max(sums[4], row[5]);
      sums[5] = row[6];
    }
    for (const [uid, running, queued] of sample.users) {
      const before = users.get(uid) ?? [0, 0];
      users.set(uid, [before[0] + running, before[1] + queued]);
    }
  }
  const tenths = (sum: number) => Math.round((10 * sum) / samples.length) / 10;
  return {
    time,
    seconds,
    members: [...members].map(([name, { count, sums }]): MemberSample => {
      const mean = (sum: number) => Math.round(sum / count);
      return [name, mean(sums[0]), sums[1], mean(sums[2]), mean(sums[3]), sums[4], sums[5]];
    }),
    users: [...users].map(([uid, [running, queued]]) => [uid, tenths(running), tenths(queued)]),
  };
}

/** Returns a sample with the job counts that this user may see. */
export function sampleFor(uid: number, { users, ...sample }: StoredSample): HistorySample {
  const visible = users.filter((user) => uid === 0 || user[0] === uid);
  const total = (column: 1 | 2) => Math.round(10 * visible.reduce((sum, user) => sum + user[column], 0)) / 10;
  return { ...sample, running: total(1), queued: total(2) };
}
