import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { PlumpError } from '../base/errors.ts';
import type { HomeSettings } from './core/home-context.ts';
import { checkMask, maskOfNames } from './core/job-mask.ts';
import { mountOf, touchedMounts } from '../job/core/home-mounts.ts';
import type { Home } from './core/home.ts';
import { jobLimits } from '../job/core/job-limits.ts';
import type { StartAnswer } from './core/launch.ts';
import { findNode } from '../model/find-node.ts';
import type { HomeKernel, UnfollowedMount } from '../model/guest-ops.ts';
import { type HomeMount, type JobSpec, MAX_MOUNTS, MAX_TASKS } from '../model/job-spec.ts';
import type { NodeView } from '../model/member.ts';
import type { RunRequest } from './wire/decode.ts';
import type { Caller } from './linux/caller.ts';
import { homeNames } from '../job/linux/job-names.ts';
import { readLimits, readNice } from '../job/linux/process-limits.ts';
import { programRemarks } from './linux/program-remarks.ts';
import { firstUserPort } from './linux/user-ports.ts';
import type { PassableMounts } from '../exports/passable-mounts.ts';
import type { Say } from './run-server.ts';

/** What a program is started with, besides what its caller says. */
export interface RunDeps {
  readonly home: Home;
  readonly kernel: HomeKernel;
  readonly settings: HomeSettings;
  readonly members: readonly NodeView[];
  readonly hostName: string;
  readonly passable: PassableMounts;
}

/** Makes a job of a caller's request: who she is and where she stands by the kernel's word, what she wants by hers. */
export async function runProgram(
  deps: RunDeps,
  caller: Caller,
  request: RunRequest,
  withdrawn: AbortSignal,
  say: Say,
): Promise<StartAnswer> {
  const { cwd } = caller;
  if (cwd === undefined) throw new PlumpError('PLUMP_INPUT', 'the working directory was deleted');
  const { followed, unfollowed } = await deps.kernel.homeMounts();
  const mounts = await deps.passable.of(caller.user, followed, unfollowed);
  const used = [...touchedMounts(unfollowed, pathsOf(cwd, request)), ...tooMany(mounts)];
  const where = typeof request.where === 'string' ? request.where : request.where.map((word) => overlayOf(deps, word));
  const mask = maskFor(deps, where, request);
  checkRoot(caller, where, deps);
  checkPorts(caller, request);
  const [file] = request.files;
  // Another file system may be silent, and the agent must not wait for it.
  const own =
    file !== undefined && touchedMounts(unfollowed, [file]).length === 0 ? mountOf(followed, file) : undefined;
  if (file !== undefined && own !== undefined)
    for (const remark of programRemarks(request.program.argv[0] ?? '', file, own.path)) say('note', remark);
  const { cpus, memoryBytes, nomig, cpuBaseline, hints, publish } = request;
  const lostTtlMs = request.lostTtlMs ?? deps.settings.lostTtlMs;
  return deps.home.start({
    deputy: { pid: caller.pid, start: caller.start, token: randomBytes(16).toString('hex') },
    spec: {
      ...request.program,
      ...allowed(caller, request),
      user: caller.user,
      pid: caller.pid,
      hostName: deps.hostName,
      cwd,
      ...namesFor(request),
      mounts: mounts.slice(0, MAX_MOUNTS),
      limits: {
        tasks: MAX_TASKS,
        ...(memoryBytes > 0 ? { memoryBytes } : {}),
        ...(cpus === undefined ? {} : { cpuPercent: cpus * 100 }),
      },
      orphanMs: Math.max(deps.settings.orphanTtlMs, lostTtlMs),
    },
    used,
    hostNetwork: request.hostNetwork,
    wish: { where, nomig, cpuBaseline, hints, ...(mask.filter ? { mask } : {}), memoryBytes, lostTtlMs, publish },
    withdrawn,
    tell: (before) =>
      say('queued', before === 0 ? 'the job is queued (next in line)' : `the job is queued (${before} ahead of it)`),
  });
}

/** Without some of them it would see, and write to, the folders below. */
function tooMany(mounts: readonly HomeMount[]): UnfollowedMount[] {
  if (mounts.length <= MAX_MOUNTS) return [];
  return [{ path: '/', reason: `${mounts.length} file systems are mounted; the maximum for a job is ${MAX_MOUNTS}` }];
}

/** What the deputy tells of itself, as far as the kernel bears it out. */
function allowed({ pid }: Caller, { program }: RunRequest): Pick<JobSpec, 'rlimits' | 'nice'> {
  return { rlimits: jobLimits(program.rlimits, readLimits(pid)), nice: Math.max(program.nice, readNice(pid)) };
}

/** Names are looked up as by other programs here, wherever the job is. */
function namesFor({ program: { env } }: RunRequest): Partial<JobSpec> {
  const { ownResolver, search } = homeNames();
  if (!ownResolver) return {};
  const isTold = search === undefined || env.some((one) => one.startsWith('LOCALDOMAIN='));
  return { ownResolver, ...(isTold ? {} : { env: [...env, `LOCALDOMAIN=${search}`] }) };
}

/** @throws PlumpError PLUMP_USAGE when it leaves nobody */
function maskFor({ members }: RunDeps, where: RunRequest['where'], request: RunRequest) {
  const mask = maskOfNames(members, request);
  checkMask(mask, typeof where === 'object' ? members.filter(({ overlay }) => where.includes(overlay)) : members);
  return mask;
}

function overlayOf({ members }: RunDeps, word: string): string {
  return findNode(members, word).overlay;
}

function checkRoot({ user }: Caller, where: RunRequest['where'], { members }: RunDeps): void {
  const away = typeof where === 'object' && where.some((one) => members.find(({ self }) => self)?.overlay !== one);
  if (user.uid === 0 && away)
    throw new PlumpError('PLUMP_DENIED', "root's programs stay at home (runuser -u NAME -- plumpos run …)");
}

/** What only root may listen on here, nobody else's job may either. */
function checkPorts({ user }: Caller, { publish }: RunRequest): void {
  const least = user.uid === 0 ? 1 : firstUserPort();
  const low = publish.find(({ port }) => port < least);
  if (low) throw new PlumpError('PLUMP_DENIED', `only root can publish port ${low.port}: use ${least} or higher`);
}

/** Where the job stands, what it is, and what it is told of: its directory, program, interpreters, files, and words that name some. */
function pathsOf(cwd: string, { program: { argv, stdio }, files }: RunRequest): string[] {
  const words = argv.filter((word) => !word.startsWith('-')).map((word) => path.resolve(cwd, word));
  return [
    cwd,
    ...files,
    ...words,
    ...stdio.flatMap((one) => (typeof one === 'object' && 'path' in one ? [one.path] : [])),
  ];
}
