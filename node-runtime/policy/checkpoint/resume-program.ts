// Validates the request of `plumpos resume` and turns it into a start request for the home.
import { newToken } from '../../system/linux/new-token.ts';
import { textOf } from '../../common/base/byte-text.ts';
import { durationText } from '../../common/base/duration.ts';
import { PlumpError } from '../../common/base/errors.ts';
import {
  type Checkpoint,
  checkpointIdOf,
  hasRunOn,
  resumeBlocker,
  type SavedOutput,
} from '../../jobs/home/core/checkpoints/checkpoint-store.ts';
import { continuedOutputs } from '../../jobs/home/core/checkpoints/saved-files.ts';
import type { Home } from '../../jobs/home/core/home.ts';
import type { StartAnswer } from '../../jobs/home/core/hooks.ts';
import type { Caller } from '../../jobs/home/linux/caller.ts';
import { USER_FILES } from '../../jobs/home/linux/user-files.ts';
import type { Say } from '../../jobs/home/run-server.ts';
import type { ResumeRequest } from '../../jobs/home/wire/resume-request.ts';
import { isServed } from '../../jobs/job/core/home-mounts.ts';
import { currentDeputy } from '../../jobs/job/core/job.ts';
import { processState } from '../../system/linux/process/process-state.ts';
import { findNode } from '../../common/model/member/find-node.ts';
import type { HomeKernel } from '../../common/model/job/guest-ops.ts';
import type { JobSpec, JobUser, Stdio } from '../../common/model/job/job-spec.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { hasEnded } from '../../jobs/job/core/job-state.ts';
import { isShared, ruleOf } from '../../jobs/home-services/core/grant-rules.ts';
import type { Confined, JobMounts } from '../../jobs/home-services/job-mounts.ts';
import { confinedRefusal } from '../../jobs/home/confined-request.ts';

export interface ResumeDeps {
  readonly home: Pick<Home, 'checkpoints' | 'start' | 'jobs' | 'deputyGone'>;
  readonly members: readonly NodeView[];
  readonly kernel: Pick<HomeKernel, 'homeMounts'>;
  readonly files: Pick<JobMounts, 'confine' | 'withDefaults'>;
}

/** The caller becomes the deputy of a new job, which keeps its old PID inside. */
export async function resumeProgram(
  { home, kernel, members, files }: ResumeDeps,
  caller: Caller,
  { id, where, acceptsEdits, skipsUndo, sendsAgain }: ResumeRequest,
  withdrawn: AbortSignal,
  say: Say,
): Promise<StartAnswer> {
  const { checkpoint, previous, problem } = home.checkpoints.find(caller.user.uid, id);
  const blocker = checkpoint
    ? (resumeBlocker(checkpoint.spec) ?? lostGroup(checkpoint.spec.user, caller.user))
    : problem;
  if (checkpoint === undefined || blocker !== undefined)
    throw new PlumpError('PLUMP_REFUSED', `cannot resume checkpoint ${id}: ${blocker}`);
  const { network, stays: _stays, ...spec } = checkpoint.spec;
  // The rules of the checkpoint's own time no longer count.
  const { defaults: _defaults, ...account } = spec.user;
  const confined = await files.confine(account, spec.mounts, checkpoint.options.confinement);
  const served = spec.mounts.filter(isServed).map(({ path }) => path);
  const user = confined?.user ?? (await files.withDefaults(account, spec, await kernel.homeMounts(served)));
  if (confined !== undefined) checkFits(checkpoint, confined);
  if (confined !== undefined) say('option', 'confined=1');
  await endWithoutDeputy(home, id);
  const outputs = await continuedOutputs(USER_FILES, checkpoint, confined !== undefined);
  say(
    'resumed',
    describe(checkpoint, skipsUndo ? undefined : await home.checkpoints.writtenAfterUndo(checkpoint, user)),
  );
  // A confined user's host could replace a file before the deputy opens it, so that checks the inode again.
  for (const { fd, path, inode } of outputs)
    say('output', `${fd} ${confined === undefined ? 0 : inode} ${Buffer.from(path, 'latin1').toString('hex')}`);
  for (const note of notesOn(checkpoint, outputs, skipsUndo === true)) say('note', note);
  for (const { port } of checkpoint.options.publish) say('option', `publish=${port}`);
  for (const port of checkpoint.options.namedPorts ?? []) say('option', `named=${port}`);
  const answer = await home.start({
    deputy: { pid: caller.pid, start: caller.start, token: newToken() },
    spec: { ...spec, user },
    used: [],
    hostNetwork: false,
    ...(network !== 'host' && { address: network.address }),
    usedMs: checkpoint.usedMs,
    ...(checkpoint.usage && { usage: checkpoint.usage }),
    // The members of the old `--on` have other addresses after a reboot.
    options: {
      ...checkpoint.options,
      ...(confined && { confinement: confined.list }),
      resumes: id,
      acceptsEditsAfter: acceptsEdits ? [checkpoint.token, ...(previous ? [previous.checkpoint.token] : [])] : [],
      skipsUndo: skipsUndo === true,
      sendsAgain: sendsAgain === true,
      where: where?.map((name) => findNode(members, name).overlay) ?? 'best',
    },
    now: true,
    withdrawn,
    onWait: () => say('waiting', ''),
    onStart: () => say('starting', ''),
    onQueued: () => say('queued', 'the job is queued (plumpos ctl set jobs)'),
  });
  if (previous !== undefined && home.checkpoints.isNewest(previous.checkpoint))
    say('note', fallbackNote(previous.checkpoint));
  return answer;
}

/** Home itself recreates the job's unfinished files, with all of the user's rights. */
function checkFits({ spec, files = [] }: Checkpoint, { rules }: Confined): void {
  const outputs = files.flatMap(({ path, unfinished }) => (unfinished === undefined ? [] : path));
  const outside = isShared(rules, spec.cwd)
    ? outputs.find((path) => ruleOf(rules, path)?.kind !== 'write' || /\/\.\.\//.test(path))
    : spec.cwd;
  if (outside !== undefined) throw confinedRefusal(`the checkpoint uses ${textOf(outside)}`, 'list its directory');
}

function fallbackNote({ takenAt }: Checkpoint): string {
  const age = durationText(Math.max(0, Date.now() - takenAt) / 1000);
  return `the newest checkpoint is unusable, so the job continues from the one of ${age} ago ('plumpos events' says why)`;
}

function notesOn(checkpoint: Checkpoint, outputs: readonly SavedOutput[], skipsUndo: boolean): string[] {
  const { files, undo } = checkpoint;
  if (files === undefined)
    return ['an earlier release wrote this checkpoint, so its files cannot be checked, and it has no undo log'];
  const unlogged =
    'an earlier release wrote this checkpoint, so it has no undo log: what the job has written since may be doubled';
  const repeated = outputs.filter(({ fd }) => fd !== 1 || undo === undefined || skipsUndo);
  const notes = repeated.map(({ path }) => `the output since the checkpoint will appear again in ${textOf(path)}`);
  return [...(undo === undefined ? [unlogged] : []), ...(hasRunOn(checkpoint) ? notes : [])];
}

/** The deputy of the previous job may have exited so recently that home has not noticed it. */
async function endWithoutDeputy(home: ResumeDeps['home'], id: string): Promise<void> {
  for (const job of home.jobs().filter((each) => !hasEnded(each) && checkpointIdOf(each) === id)) {
    const { pid, start } = currentDeputy(job);
    if (processState(pid)?.start !== start) await home.deputyGone(job);
  }
}

/** The restored tasks have the groups of the checkpoint, which must not return a right that the user has lost. */
function lostGroup(before: JobUser, now: JobUser): string | undefined {
  const lost = [before.gid, ...before.groups].find((group) => group !== now.gid && !now.groups.includes(group));
  return lost === undefined ? undefined : `the job is in the group ${lost}, and you are not`;
}

/** Tells the deputy which descriptors it must serve, in the form that jobs/home/native/plumpos/deputy/resume.c reads. */
function describe({ spec, delivered = [0, 0, 0] }: Checkpoint, written: number | undefined): string {
  return [spec.stdio.map(letterOf).join(''), fileCount(spec), written ?? delivered[0], ...delivered.slice(1)].join(' ');
}

function letterOf(kind: Stdio): string {
  return kind === 'pipe' ? 'p' : kind === 'tty' ? 't' : '-';
}

function fileCount({ extras = [] }: JobSpec): number {
  return extras.filter(({ kind }) => typeof kind === 'object' && 'path' in kind).length;
}
