// The steps of a capture that act on the process: freezing and copying it, and turning it into the deputy.
import type { Clock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { CaptureOps, CapturedProgram } from '../../jobs/home/core/capture-ops.ts';
import type { Guests } from '../../jobs/host/guests.ts';
import type { Job } from '../../jobs/job/core/job.ts';
import { readMappings } from '../../system/linux/process/mappings.ts';
import { PLUMPOS } from '../../system/linux/process/native-program.ts';
import { signalProcess, readStat } from '../../system/linux/process/process-state.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { readTask } from '../../system/linux/process/task-facts.ts';
import type { HomeKernel } from '../../common/model/job/guest-ops.ts';
import { fieldOf } from './core/confinement.ts';
import { copySteps } from './core/copy-steps.ts';
import type { Forwarded } from './core/descriptors.ts';
import { deputyVariable, isSameForwarding } from './core/job-request.ts';
import type { ProcessFacts } from './core/process.ts';
import { type Step, step } from './core/step.ts';
import { isSameInode } from '../../common/model/job/job-spec.ts';
import { type Capturable, inspect } from './inspect.ts';
import { Copier } from './linux/copier.ts';
import { excludeRivals } from './linux/lock-rivals.ts';
import { ageMsOf, readAgain, readStrings } from './linux/read-stat.ts';
import type { StoredJob } from '../../jobs/home/wire/journal-entry.ts';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import { pollUntil } from '../../common/base/poll-until.ts';
import { obstaclesOf, Refusal } from '../../common/model/obstacles/refusal.ts';

export interface CopiesDeps {
  readonly guests: Pick<Guests, 'all'>;
  readonly kernel: Pick<HomeKernel, 'homeMounts' | 'ownFileServer'>;
  /** The file in which the journal stores this job. */
  journalFile(id: string): string;
  readonly clock: Clock;
}

/** The text by which the capture program recognises a committed capture in the journal. */
const COMMITTED = `"capture":"${'decided' satisfies StoredJob['capture']}"`;
/** The deputy shows at most this much of the command line, which must fit into the capture program's scratch area. */
const MAX_ARGS = 400;
const MAX_ARG_BYTES = 32 * 1024;
/** How often a tree is frozen before a child that is exiting each time refuses the capture. */
const MAX_FREEZES = 50;
const POLL_INTERVAL_MS = 50;
const HAND_OVER_TIMEOUT_MS = 120_000;

export class Copies implements CaptureOps {
  readonly #deps: CopiesDeps;
  /** By pid: the descriptors for which the job is being started. */
  readonly expected = new Map<number, readonly Forwarded[]>();
  readonly #copiers = new Map<Job, Copier>();

  constructor(deps: CopiesDeps) {
    this.#deps = deps;
  }

  async copy(job: Job): Promise<CapturedProgram> {
    const { pid, start, token } = job.deputy;
    const { uid } = job.spec.user;
    const expected = this.expected.get(pid);
    if (expected === undefined) throw new PlumpError('PLUMP_STOPPED', 'the agent was restarted');
    const mounts = await this.#deps.kernel.homeMounts();
    const server = job.local ? undefined : this.#deps.kernel.ownFileServer(job.spec.user);
    const { copier, frozen } = await this.#freeze(job);
    // The process has run since it was inspected. Only what is read now, while it is frozen, can be relied on.
    const now = await inspect({ pid, start, uid }, { ...mounts, copier: copier.pid, server });
    if ('reasons' in now) throw new Refusal(now.reasons, { code: 'PLUMP_BUSY' });
    const { tree, plan } = now;
    const { user, parent } = tree[0];
    const isSameFamily = user.gid === job.spec.user.gid && Math.max(parent, 1) === (job.spec.parent ?? 1);
    if (!isSameForwarding(expected, plan.forwarded) || frozen.size !== tree.length || !isSameFamily)
      throw new PlumpError('PLUMP_BUSY', 'it changed its descriptors, groups or parent during the capture');
    const { name } = tree[0];
    const argv = tree[0].argv.length > 0 ? tree[0].argv : [name];
    const handOver = [
      this.#deps.journalFile(job.id),
      COMMITTED,
      PLUMPOS,
      deputyVariable(job.id, token, parent, plan.forwarded, job.options.namedPorts),
    ];
    const prepare = step('preparing the deputy', 'prepare', ...handOver, name, ...shortened(argv));
    const copies = await copier.run([...copySteps(tree, plan), prepare]);
    await checkSameFiles(now, copies, job.local);
    const ignored = [...copies.keys(), ...copies.values(), copier.pid, server ?? []].flat();
    await excludeRivals(copier, { locks: plan.locks, uid, ignored, copier: copier.pid }, server);
    return { argv, cwd: tree[0].cwd, ageMs: ageMsOf(job.deputy) };
  }

  async handOver(job: Job): Promise<void> {
    const copier = this.#copiers.get(job);
    if (copier !== undefined) return await copier.commit();
    // The previous agent's capture program finishes by itself.
    const { pid } = job.deputy;
    const isTraced = () => readAgain(job.deputy) !== undefined && readTask(pid)?.tracer !== 0;
    const polling = { clock: this.#deps.clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: HAND_OVER_TIMEOUT_MS };
    await pollUntil(() => !isTraced(), polling);
    const environment = await readStrings(pid, 'environ');
    if (!environment.some((variable) => variable.startsWith(`${C_CONSTANTS.CAPTURED_VARIABLE}=${job.id} `)))
      throw new PlumpError('PLUMP_SYSTEM', 'it has not become the deputy');
  }

  async release(job: Job): Promise<void> {
    const copier = this.#copiers.get(job);
    this.#copiers.delete(job);
    await copier?.[Symbol.asyncDispose]();
  }

  async signal({ deputy }: Job, signal: number): Promise<void> {
    signalProcess(deputy.pid, deputy.start, signal);
  }

  /** A frozen parent cannot wait for a child that has just exited, so it is released and frozen again. */
  async #freeze(job: Job): Promise<{ copier: Copier; frozen: ReadonlyMap<number, number> }> {
    const { pid, start } = job.deputy;
    const steps = [step('freezing it', 'freeze', pid, BigInt(start), job.spec.user.uid), this.#attachStep(job)];
    for (let attempt = 1; ; attempt++) {
      const copier = new Copier();
      this.#copiers.set(job, copier);
      try {
        return { copier, frozen: await copier.run(steps) };
      } catch (error) {
        if (obstaclesOf(error)[0]?.kind !== 'exiting-child' || attempt === MAX_FREEZES) throw error;
        await copier[Symbol.asyncDispose]();
        // A job that has ended meanwhile has been released.
        if (this.#copiers.get(job) !== copier) throw error;
      }
    }
  }

  #attachStep({ id, generation, spec }: Job): Step {
    const guest = this.#deps.guests.all().find(({ ref }) => ref.id === id && ref.generation === generation);
    const hostPid = guest?.cgroup.pids().find((pid) => readTask(pid)?.pid === spec.pid);
    const placeholder = hostPid === undefined ? undefined : readStat(hostPid);
    if (placeholder === undefined) throw new PlumpError('PLUMP_SYSTEM', 'its job has ended');
    return step('attaching to its job', 'attach', placeholder.pid, BigInt(placeholder.start), spec.user.uid);
  }
}

function shortened(argv: readonly string[]): string[] {
  let left = MAX_ARG_BYTES;
  return argv.slice(0, MAX_ARGS).flatMap((argument) => {
    const kept = left > 0 ? [argument.slice(0, left)] : [];
    left -= argument.length + 1;
    return kept;
  });
}

/**
 * The copies have opened their files by name, and a name can lead elsewhere by now or inside the job.
 * @throws PlumpError PLUMP_BUSY if a copy has another file than its original
 */
async function checkSameFiles(
  { tree, plan }: Capturable,
  copies: ReadonlyMap<number, number>,
  isLocal: boolean,
): Promise<void> {
  // homefs shows its own device, which comes before the inode.
  const isSame = (a = '', b = '') =>
    isLocal ? a === b : a !== '' && isSameInode(a.split(' ').at(-1) ?? '', b.split(' ').at(-1) ?? '');
  const isReopened = (descriptor: ProcessFacts['descriptors'][number]) =>
    descriptor.kind !== 'device' &&
    !/^\/(proc|sys)(\/|$)/.test(descriptor.target) &&
    (plan.origins.get(descriptor) === 'path' ||
      plan.forwarded.some((other) => other.descriptor === descriptor && other.as === 'file'));
  const copied = new Set(plan.files.flatMap(({ mappings }) => mappings));
  for (const { pid, mappings, descriptors } of tree) {
    const copy = copies.get(pid) ?? 0;
    const mapped = new Map((await readMappings(copy, 'maps')).map(({ name, file }) => [name, file]));
    const inodeOf = (fd: number) => fieldOf(readText(`/proc/${copy}/fdinfo/${fd}`), 'ino');
    const other =
      mappings.find((one) => one.file !== undefined && !copied.has(one) && !isSame(mapped.get(one.name), one.file))
        ?.name ??
      descriptors.find((one) => isReopened(one) && !isSame(inodeOf(one.fd), fieldOf(one.info, 'ino')))?.target;
    if (other !== undefined)
      throw new PlumpError('PLUMP_BUSY', `${JSON.stringify(other)} was replaced during the capture`);
  }
}
