// The default settings and start requests of a MoveRoom.
import type { HomeSettings } from '#runtime/jobs/home/core/home-deps.ts';
import type { StartRequest } from '#runtime/jobs/home/core/start/new-job.ts';
import type { Job, JobOptions } from '#runtime/jobs/job/core/job.ts';
import type { ProgramNeeds } from '#runtime/common/model/cpu/architecture.ts';
import type { JobMask } from '#runtime/common/model/job/job-mask.ts';
import type { JobSpec } from '#runtime/common/model/job/job-spec.ts';
import { jobSpec } from '../job-spec.ts';
import { jobFromStored, storedJob } from '#runtime/jobs/home/wire/journal-entry.ts';

/** Longer than the longest link cut in the fault table. */
const ORPHAN_MS = 330_000;

export const SETTINGS: HomeSettings = {
  jobs: 250,
  queue: 2000,
  lostTtlMs: 120_000,
  orphanTtlMs: ORPHAN_MS,
  lingerMs: 3000,
  movesPerMember: 2,
  stayHome: false,
  stay: false,
};

/** The options of a program in a test. */
export interface Program {
  readonly argv?: readonly string[];
  readonly lostTtlMs?: number;
  readonly recovery?: Pick<JobOptions, 'checkpointMs' | 'retries'>;
  readonly pid?: number;
  readonly uid?: number;
  readonly now?: boolean;
  /** The default is one port, with which a job leaves no lane. */
  readonly publish?: JobOptions['publish'];
  readonly memoryBytes?: number;
  readonly cores?: JobOptions['cores'];
  readonly hints?: JobOptions['hints'];
  readonly limits?: JobSpec['limits'];
  readonly nomig?: boolean;
  readonly cpuBaseline?: boolean;
  readonly sameCpu?: boolean;
  readonly isShell?: boolean;
  readonly batch?: string;
  readonly task?: JobOptions['task'];
  readonly retryOf?: number;
  readonly mask?: JobMask;
  readonly architecture?: Omit<ProgramNeeds, 'where'>;
  /** Aborts when its deputy disconnects. */
  readonly withdrawn?: AbortSignal;
}

const NEVER = new AbortController().signal;

export function startRequest(
  where: JobOptions['where'],
  {
    argv = ['awk'],
    lostTtlMs,
    pid = 4711,
    uid,
    now = false,
    publish = [{ port: 8080 }],
    memoryBytes = 0,
    cores,
    hints,
    limits,
    nomig = false,
    cpuBaseline,
    sameCpu,
    isShell,
    batch,
    task,
    retryOf,
    mask,
    architecture,
    recovery,
    withdrawn = NEVER,
  }: Program = {},
): StartRequest {
  return {
    deputy: { pid, start: String(pid), token: 'd'.repeat(32) },
    spec: jobSpec({
      pid,
      argv,
      ...(limits && { limits }),
      ...(cores && { cores }),
      ...(uid !== undefined && { user: { uid, gid: uid, groups: [] } }),
    }),
    used: [],
    hostNetwork: false,
    options: {
      where,
      nomig,
      ...(cpuBaseline && { cpuBaseline }),
      ...(sameCpu && { sameCpu }),
      ...(isShell && { isShell }),
      ...(batch && { batch }),
      ...(task && { task }),
      ...(cores && { cores }),
      ...(hints && { hints }),
      ...(mask && { mask }),
      ...architecture,
      ...recovery,
      memoryBytes,
      lostTtlMs: lostTtlMs ?? SETTINGS.lostTtlMs,
      hasOwnLostTtl: lostTtlMs !== undefined,
      publish,
    },
    now,
    retryOf,
    withdrawn,
    onQueued: () => {},
  };
}

/** A promise that resolves when the next agent starts, and rejects if the machine is gone. */
export function nextAgentPromise(): PromiseWithResolvers<undefined> {
  const next = Promise.withResolvers<undefined>();
  next.promise.catch(() => {});
  return next;
}

export function entryOf(job: Job): string {
  return JSON.stringify(storedJob(job));
}

/** Parses the entries of an in-memory journal. */
export function jobsIn(journal: ReadonlyMap<string, string>): Job[] {
  return [...journal.values()].map((text) => jobFromStored(JSON.parse(text)));
}
