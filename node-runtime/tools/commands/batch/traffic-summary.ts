// The lines of a batch's summary about what its hosts have read from home, and what has limited it.
import { withoutControls } from '../../../common/base/controls.ts';
import { shellWord } from '../../../common/base/shell-word.ts';
import type { FileTraffic } from '../../../common/model/job/file-traffic.ts';
import { agentClient } from '../../client/agent-client.ts';
import { type BatchFacts, installedSuggestion } from './installed-suggestion.ts';
import { groupLines, type StartFacts } from './group-suggestion.ts';

const MB = 2 ** 20;
const ANSWER_TIMEOUT_MS = 5000;
/** In a shorter batch, no limit is worth a line. */
const MIN_LIMITED_MS = 2000;
const LINK_SHARE = 1 / 2;
const DELAY_SHARE = 1 / 3;

export type WorkFacts = Pick<BatchFacts, 'jobsMs' | 'ownPaths'> & { readonly starts?: StartFacts };
/** Returns the lines for the time so far. Without an agent's answer there are none. */
export type TrafficWatch = (facts: WorkFacts) => Promise<Readonly<Record<'figures' | 'advice', readonly string[]>>>;

export async function watchTraffic(home: string | undefined): Promise<TrafficWatch> {
  const read = () =>
    agentClient(AbortSignal.timeout(ANSWER_TIMEOUT_MS))
      .fileTraffic()
      .catch(() => undefined);
  const [before, begun, begunMs] = [await read(), performance.now(), Date.now()];
  return async (facts) => {
    const after = await read();
    if (before === undefined || after === undefined) return { figures: [], advice: [] };
    const [{ starts, jobsMs }, elapsedMs] = [facts, performance.now() - begun];
    const lines = trafficLines(trafficBetween(before, after), elapsedMs, { ...facts, begunMs, home });
    const times = { elapsedMs, jobsMs, agentBusyMs: (after.agentBusyMs ?? 0) - (before.agentBusyMs ?? 0) };
    const groups = starts === undefined || elapsedMs < MIN_LIMITED_MS ? [] : groupLines(starts, times);
    return { figures: lines.slice(0, 1), advice: [...lines.slice(1), ...groups] };
  };
}

/** Home counts for each user, so this includes her other jobs of the same time. */
export function trafficBetween(before: FileTraffic, after: FileTraffic): FileTraffic {
  const hasRestarted = after.bytes < before.bytes;
  const grown = (key: Exclude<keyof FileTraffic, 'samples' | 'agentBusyMs'>) =>
    Math.max(0, after[key] - (hasRestarted ? 0 : before[key]));
  return {
    bytes: grown('bytes'),
    roundTrips: grown('roundTrips'),
    delayMs: grown('delayMs'),
    busyMs: grown('busyMs'),
    opens: grown('opens'),
    samples: after.samples.filter(({ open }) => hasRestarted || open > before.opens),
  };
}

/** Returns no line if all jobs ran at home. @param elapsedMs the time of the whole batch */
export function trafficLines(traffic: FileTraffic, elapsedMs: number, batch: BatchFacts): string[] {
  const { bytes, roundTrips } = traffic;
  if (roundTrips === 0 || batch.jobsMs === 0) return [];
  const megabytes = (bytes / MB).toFixed(bytes < 10 * MB ? 1 : 0);
  const directory = installedSuggestion(traffic, batch);
  const isPrintable = directory !== undefined && withoutControls(directory) === directory;
  return [
    `your hosts read ${megabytes} MB from this PC, and waited for ${roundTrips} round trips`,
    ...(elapsedMs < MIN_LIMITED_MS ? [] : limitLines(traffic, elapsedMs, batch.jobsMs)),
    ...(isPrintable ? [`to save round trips, run: plumpos mounts --installed ${shellWord(directory)}`] : []),
  ];
}

function limitLines({ busyMs, delayMs }: FileTraffic, elapsedMs: number, jobsMs: number): string[] {
  const percent = (part: number, whole: number) => `${Math.min(100, Math.round((100 * part) / whole))} %`;
  if (busyMs >= LINK_SHARE * elapsedMs)
    return [`this PC's link was the limit: it was busy with files for ${percent(busyMs, elapsedMs)} of the time`];
  if (delayMs >= DELAY_SHARE * jobsMs)
    return [`the round trips were the limit: they took ${percent(delayMs, jobsMs)} of the jobs' time`];
  return [];
}
