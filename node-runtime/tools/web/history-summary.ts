// Reduces the history to what the page draws: the charts and statistics of a period, or the state of one moment.
import { allRecords } from '../../common/display/history-export.ts';
import type { HistoryMove, HistorySample, HistoryView, MemberSample, Period } from '../../common/model/history.ts';
import {
  type HistorySummary,
  type JobRow,
  MAX_ENDED_SHOWN,
  type MemberStatistics,
  type Moment,
  type Spread,
} from './wire.ts';

/** A sample, or the beginning of a gap in the recording. */
type Point = Pick<HistorySample, 'time'> & { readonly sample?: HistorySample };

/** @param chosen the name of a member that gets its own line in the charts */
export async function historySummary(history: HistoryView, period: Period, chosen: string): Promise<HistorySummary> {
  const samples = await history.samples(period);
  const moves = await allRecords(history, 'moves', period);
  const points = withGaps(samples);
  return {
    ...period,
    seconds: Math.max(0, ...samples.map(({ seconds }) => seconds)),
    time: points.map(({ time }) => time),
    load: spread(points, chosen, ([, load]) => load),
    memory: spread(points, chosen, ([, , , , usedMB, , memoryMB]) => Math.round((100 * usedMB) / (memoryMB || 1))),
    running: points.map(({ sample }) => sample?.running ?? null),
    queued: points.map(({ sample }) => sample?.queued ?? null),
    moves: movesPerPoint(points, moves),
    marks: await allRecords(history, 'marks', period),
    ended: await history.records('ended', { ...period, limit: MAX_ENDED_SHOWN }),
    members: statistics(samples, moves),
  };
}

/** Returns the members and jobs at a time. It has no members if nothing was recorded then. */
export async function momentAt(history: HistoryView, time: number, home: string): Promise<Moment> {
  const period = { from: time, to: time };
  const sample = (await history.samples(period)).at(-1);
  const members = (sample?.members ?? []).map(([name, load, , utilisation]) => ({ name, load, utilisation }));
  const jobs = (await allRecords(history, 'jobs', period)).map(
    ({ job: id, pid, uid, host, moves, memoryBytes, cpuMs, since, command, label }): JobRow => ({
      id,
      pid,
      uid,
      host,
      moves,
      memoryBytes,
      cpuMs,
      command: label || command,
      state: 'running',
      atHome: host === home,
      started: since,
    }),
  );
  // A host whose load was unknown is not in the sample.
  const all = new Map([...jobs.map(({ host: name }) => ({ name })), ...members].map((member) => [member.name, member]));
  return {
    time,
    members: [...all.values()]
      .map((member) => ({ ...member, id: member.name, self: member.name === home, state: 'alive' as const }))
      .toSorted((a, b) => Number(b.self) - Number(a.self) || byName(a, b)),
    jobs,
  };
}

function withGaps(samples: readonly HistorySample[]): Point[] {
  return samples.flatMap((sample, at): Point[] => {
    const end = sample.time + 1000 * sample.seconds;
    const isGap = (samples[at + 1]?.time ?? end) > end + 1000 * sample.seconds;
    return [{ time: sample.time, sample }, ...(isGap ? [{ time: end }] : [])];
  });
}

function spread(points: readonly Point[], chosen: string, valueOf: (member: MemberSample) => number): Spread {
  const values = points.map(({ sample }) => sample?.members.map(valueOf) ?? []);
  return {
    mean: values.map((all) => (all.length === 0 ? null : Math.round(sum(all) / all.length))),
    max: values.map((all) => (all.length === 0 ? null : Math.max(...all))),
    chosen: points.map(({ sample }) => sample?.members.filter(([name]) => name === chosen).map(valueOf)[0] ?? null),
  };
}

function movesPerPoint(points: readonly Point[], moves: readonly HistoryMove[]): number[] {
  const times = moves.map(({ time }) => time).toSorted((a, b) => a - b);
  let counted = 0;
  return points.map((_, at) => {
    const before = counted;
    const end = points[at + 1]?.time ?? Number.POSITIVE_INFINITY;
    while ((times[counted] ?? end) < end) counted++;
    return counted - before;
  });
}

/** Means are weighted by the samples' intervals, because a period can have samples of several resolutions. */
function statistics(samples: readonly HistorySample[], moves: readonly HistoryMove[]): MemberStatistics[] {
  const recorded = sum(samples.map(({ seconds }) => seconds));
  const rows = samples.flatMap(({ seconds, members }) => members.map((member) => ({ seconds, member })));
  const arrivals = Map.groupBy(moves, ({ target }) => target);
  const departures = Map.groupBy(moves, ({ source }) => source);
  const all = [...Map.groupBy(rows, ({ member }) => member[0])].map(([name, own]) => {
    const up = sum(own.map(({ seconds }) => seconds));
    const mean = (column: 1 | 3 | 4) =>
      Math.round(sum(own.map(({ seconds, member }) => seconds * member[column])) / up);
    const peak = (column: 2 | 5) => Math.max(...own.map(({ member }) => member[column]));
    return {
      name,
      upPercent: Math.min(100, Math.round((100 * up) / recorded)),
      meanLoad: mean(1),
      peakLoad: peak(2),
      meanUtilisation: mean(3),
      meanUsedMB: mean(4),
      peakUsedMB: peak(5),
      arrived: arrivals.get(name)?.length ?? 0,
      left: departures.get(name)?.length ?? 0,
    };
  });
  return all.toSorted(byName);
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return a.name.localeCompare(b.name, 'en', { numeric: true });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
