// The target's `restore`, `lock` and `go` steps: restores a guest with CRIU, checks it and lets it run.
import { checkLockFilter, hasLockFilter } from '../linux/lock-filter.ts';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { routeConnections } from '../../job/linux/connection-routes.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { mayRunAway } from '../core/host-rules.ts';
import { MASKED_FILES, mountRecord, restoreExternals, restoreMounts, trialMounts } from '../core/job-mounts.ts';
import type { DumpRecord } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { forgetSizes } from '../../../system/criu/wire/file-sizes.ts';
import { rearmTimers } from '../../../system/criu/wire/timer-descriptors.ts';
import { networkLockArgument, restoreArgs } from '../../../system/criu/criu-args.ts';
import { withoutDeletedSources, withoutMounts } from '../../../system/criu/wire/without-mounts.ts';
import { removeMounts } from '../linux/guest-dev.ts';
import { writeTexts } from '../linux/guest-texts.ts';
import { givePipesTo } from '../linux/pipe-owners.ts';
import { openNamespace } from '../../../system/linux/net/netns.ts';
import { runShim, type ShimRecord, type ShimStart } from '../../../system/linux/process/shim.ts';
import { checkGuest, checkGuestImages } from './check-guest.ts';
import { continueTasks } from '../tasks/continue-tasks.ts';
import { whyFailed } from '../source/dump-memory.ts';
import type { Guest } from '../guest.ts';
import { pinRestored, writeCpuList } from '../resources/guest-cpus.ts';
import { GUEST_HOOKS } from '../hooks.ts';
import { tasksOf, untilStopped } from '../tasks/guest-tasks.ts';
import { trialPaths } from './trial-paths.ts';
import { useSpares } from '../files/spare-files.ts';
import { withMasks } from '../../../system/criu/wire/masks.ts';
import { withoutPolledFiles } from '../../../system/criu/wire/polled-files.ts';

const RESTORE_TIMEOUT_MS = 120_000;
/** Long enough for the deputy to reconnect. */
const FREE_DELAY_MS = 500;
/** The job's terminal, which is the first in its private devpts. */
const TERMINAL = '/dev/pts/0';

/** The `restore` step: resolves when the guest is restored, checked and stopped. */
export async function restoreGuest(guest: Guest, spec: JobSpec, token: string, dump: DumpRecord): Promise<void> {
  const { record } = guest;
  if (token !== record.token)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `cannot restore job ${guest.ref.id}: the token differs from the reservation's`,
    );
  if (guest.life.admit('restore') === 'done') return;
  if (!guest.restoring) {
    if (!record.images)
      throw new PlumpError('PLUMP_REFUSED', `cannot restore job ${guest.ref.id}: its images have not arrived`);
    if (!mayRunAway(spec))
      throw new PlumpError('PLUMP_REFUSED', `cannot restore job ${guest.ref.id}: it may run only at its home`);
    checkLockFilter(spec);
    guest.life.beginRestore(spec, dump);
    guest.restoring = restoreAll(guest, spec, dump);
  }
  await guest.restoring;
}

async function restoreAll(guest: Guest, spec: JobSpec, dump: DumpRecord): Promise<void> {
  const { paths, names, cgroup } = guest;
  makeMountPoints(guest, spec);
  for (const hook of GUEST_HOOKS) hook.beforeRestore?.(guest, dump);
  writeCpuList(guest);
  // The network was already created during the transfer if the reservation named the same address.
  if (guest.address !== guest.record.want.address) {
    await guest.criu.cancel();
    await guest.makeNetwork(guest.address, spec.ownResolver);
  }
  routeConnections(names.namespace, spec);
  setWindowScaling(names.namespace, false);
  repairMounts(paths.images, spec);
  checkGuestImages(guest, spec);
  repairFiles(`${paths.images}/files.img`);
  if (guest.isTrial) dropPolledFiles(paths.images);
  await useSpares(guest, spec, dump);
  cgroup.make(guest.limits);
  await cgroup.boosted(guest.limits, () => runCriu(guest, spec));
  // CRIU would report the PID as seen in its own PID namespace, so find PID 1 through the cgroup.
  const init = tasksOf(guest).find(({ pid }) => pid === 1);
  guest.update({ ...(init ? { pid: init.hostPid } : {}), stopped: stoppedBefore(guest, dump) });
  await checkGuest(guest, spec, dump);
  pinRestored(guest);
  givePipesTo(spec.user, cgroup.pids());
  for (const hook of GUEST_HOOKS) await hook.restored?.(guest, dump);
  guest.life.restored();
}

/** Builds CRIU's sandbox and loads CRIU for the `restore` step, while the job still runs on the source. */
export async function loadCriuForRestore(guest: Guest, spec: JobSpec): Promise<void> {
  makeMountPoints(guest, spec);
  guest.cgroup.make({});
  await (guest.isTrial ? checkTrialMounts(guest, spec) : guest.criu.start(restoreCommand(guest, spec)));
}

/**
 * The sandbox of a trial depends on the images, so CRIU cannot wait in it. It is built once without them, because a
 * member that has no overlays must fail before `restore`, where the checkpoint would get the blame.
 */
async function checkTrialMounts(guest: Guest, spec: JobSpec): Promise<void> {
  const args = ['criu', '--', guest.context.criu(), '--version'];
  const call = { args, records: records(guest, spec), timeoutMs: RESTORE_TIMEOUT_MS, signal: guest.stop.signal };
  const { status, err } = await runShim(call);
  if (status !== 0) throw new PlumpError('PLUMP_REFUSED', `cannot cover the job's files for a trial: ${err.trim()}`);
}

function makeMountPoints({ paths }: Guest, spec: JobSpec): void {
  writeTexts(paths, spec);
  const files = new Set(spec.files?.volumes.flatMap(({ path, isFile }) => (isFile ? path : [])));
  mkdirSync(paths.mounts, { recursive: true });
  for (const [i, { path, text }] of spec.mounts.entries()) {
    if (text !== undefined || files.has(path)) writeFileSync(`${paths.mounts}/${i}`, '');
    else mkdirSync(`${paths.mounts}/${i}`, { recursive: true });
  }
}

function restoreCommand(guest: Guest, spec: JobSpec): ShimStart {
  const { paths, context } = guest;
  return {
    args: ['criu', '--', context.criu(), ...restoreArgs({ ...paths, externals: restoreExternals(spec, paths) })],
    records: records(guest, spec),
  };
}

async function runCriu(guest: Guest, spec: JobSpec): Promise<void> {
  const { paths, context } = guest;
  await context.clients.open(guest.ref.home, spec);
  const call = { ...restoreCommand(guest, spec), timeoutMs: RESTORE_TIMEOUT_MS, signal: guest.stop.signal };
  const end = await guest.criu.run(call, networkLockArgument(readdirSync(paths.images)));
  if (end.status !== 0)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `CRIU cannot restore the job: ${whyFailed(end, `${paths.images}/restore.log`)}`,
    );
  await untilStopped(guest);
}

/** Fits the mounts in the images to this kernel, and to what home has unmounted or renamed since the job started. */
function repairMounts(images: string, { mounts }: JobSpec): void {
  const gone = new Set(mounts.flatMap((mount) => (mount.gone ? mount.path : [])));
  for (const name of readdirSync(images).filter((file) => /^mountpoints-\d+\.img$/.test(file))) {
    const image = withoutDeletedSources(withoutMounts(readFileSync(`${images}/${name}`), gone));
    writeFileSync(`${images}/${name}`, withMasks(image, MASKED_FILES, existsSync));
  }
}

function repairFiles(file: string): void {
  const image = readFileSync(file);
  if (rearmTimers(image) + forgetSizes(image) > 0) writeFileSync(file, image);
}

function dropPolledFiles(images: string): void {
  const read = (name: string) => readFileSync(`${images}/${name}`);
  const tables = readdirSync(images).filter((name) => name.startsWith('fdinfo-'));
  writeFileSync(`${images}/files.img`, withoutPolledFiles(read('files.img'), tables.map(read)));
}

/** The `go` step: connects the guest's network and byte stream, and continues its tasks. */
export async function activateGuest(guest: Guest): Promise<void> {
  if (guest.isTrial) throw new PlumpError('PLUMP_REFUSED', `this copy of job ${guest.ref.id} is only a trial`);
  if (guest.life.admit('go') === 'done') return;
  for (const hook of GUEST_HOOKS) await hook.beforeGo?.(guest);
  await guest.connect();
  setWindowScaling(guest.names.namespace, true);
  guest.openRelay();
  await continueTasks(guest);
  guest.life.go();
  freeImagesSoon(guest);
  guest.reportMove(guest.record.want.source, guest.context.self);
}

/** Frees the images of a guest that has arrived. That is slow for a large job, so it waits until after the pause. */
export function freeImagesSoon(guest: Guest): void {
  const free = async () => {
    if (guest.record.state !== 'running' || !guest.record.images) return;
    removeMounts([guest.paths.images]);
    guest.update({ images: false });
  };
  // If the record cannot be saved now, the watcher retries.
  if (guest.record.images) guest.context.clock.after(FREE_DELAY_MS, () => void guest.queue.run(free).catch(() => {}));
}

function records(guest: Guest, spec: JobSpec): ShimRecord[] {
  const { paths, names, ref } = guest;
  const mounts = guest.isTrial
    ? trialMounts(spec, paths, ref, trialPaths(paths.images), guest.record.want.standIns)
    : restoreMounts(spec, paths, ref);
  return [
    ['cgroup', guest.cgroup.directory],
    ['netns', names.namespace],
    ['root', paths.folder],
    ['lockfilter', hasLockFilter(spec) ? '1' : '0'],
    ...mounts.map((mount) => ['mount', mountRecord(mount)] as const),
    ...(spec.terminal ? [['tty', TERMINAL] as const] : []),
    ...spec.user.groups.map((group) => ['group', String(group)] as const),
  ];
}

function stoppedBefore(guest: Guest, dump: DumpRecord): number[] {
  return tasksOf(guest).flatMap((task) => (dump.quiet.stopped.includes(task.pid) ? [task.hostPid] : []));
}

/**
 * Window scaling is off while connections are restored. A connection to a peer without window scaling would otherwise
 * advertise a window of 4 bytes.
 */
function setWindowScaling(namespace: string, on: boolean): void {
  using inside = openNamespace(namespace);
  inside.run(() => writeFileSync('/proc/sys/net/ipv4/tcp_window_scaling', on ? '1' : '0'));
}
