import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { sleep } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { isFit } from './core/host-rules.ts';
import { mountRecord, restoreExternals, restoreMounts } from './core/job-mounts.ts';
import type { DumpRecord } from '../model/guest.ts';
import type { JobSpec } from '../model/job-spec.ts';
import { keepVisibleCpuState } from '../criu/wire/cpu-info.ts';
import { forgetSizes } from '../criu/wire/file-sizes.ts';
import { rearmTimers } from '../criu/wire/timer-descriptors.ts';
import { restoreArgs } from '../criu/criu-args.ts';
import { withoutMounts } from '../criu/wire/without-mounts.ts';
import { removeMounts } from './linux/guest-dev.ts';
import { openNamespace } from '../linux/netns.ts';
import { runShim, type ShimEnd, type ShimRecord } from '../linux/shim.ts';
import { checkGuest, checkGuestImages } from './check-guest.ts';
import { whyFailed } from './dump-guest.ts';
import type { Guest } from './guest.ts';
import { waitsForLock } from './guest-locks.ts';
import { isStopped, tasksOf } from './quiesce-guest.ts';

const RESTORE_MS = 120_000;
const POLL_INTERVAL_MS = 50;
const STOP_MS = 5000;
const STOP_POLL_MS = 10;
/** A job's own, the first in a devpts of its own. */
const TERMINAL = '/dev/pts/0';

/** f7 steps 7 and 8. The restore goes on by itself; {@link preparedGuest} waits for its end. */
export async function restoreGuest(
  guest: Guest,
  spec: JobSpec,
  token: string,
  dump: DumpRecord,
): Promise<'queued' | 'prepared'> {
  const { record } = guest;
  if (token !== record.token)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `cannot restore job ${guest.ref.id}: the token differs from the reservation's`,
    );
  if (record.state === 'prepared') return 'prepared';
  if (!guest.restoring) {
    if (!record.images)
      throw new PlumpError('PLUMP_REFUSED', `cannot restore job ${guest.ref.id}: its images have not arrived`);
    if (!isFit(spec))
      throw new PlumpError('PLUMP_REFUSED', `cannot restore job ${guest.ref.id}: it may run only at its home`);
    guest.note({ spec, dump, state: 'restoring' });
    guest.restoring = restoreAll(guest, spec, dump);
    guest.restoring.catch(() => {});
  }
  const done = guest.restoring.then(() => true);
  if (dump.quiet.locks.length > 0) {
    const wait = () => sleep(guest.world.clock, POLL_INTERVAL_MS).then(() => false);
    while (!(await Promise.race([done, wait()]))) if (waitsForLock(guest)) return 'queued';
  }
  await done;
  return 'prepared';
}

/** f7 step 10: waits until it is whole, checked and stopped. */
export async function preparedGuest(guest: Guest): Promise<void> {
  await guest.restoring;
  if (guest.record.state !== 'prepared')
    throw new PlumpError('PLUMP_REFUSED', `the restore of job ${guest.ref.id} did not finish`);
}

async function restoreAll(guest: Guest, spec: JobSpec, dump: DumpRecord): Promise<void> {
  const { paths, names, world, cgroup } = guest;
  for (const [i] of spec.mounts.entries()) if (i > 0) mkdirSync(`${paths.mounts}/${i}`, { recursive: true });
  // Made while the images came, where they were announced with it.
  if (guest.address !== guest.record.want.address) await guest.makeNetwork(guest.address, spec.ownResolver);
  setWindowScaling(names.namespace, false);
  forgetMounts(paths.images, spec);
  checkGuestImages(guest, spec);
  repairFiles(`${paths.images}/files.img`);
  narrowCpuCheck(`${paths.images}/cpuinfo.img`);
  cgroup.make(guest.limits);
  const end = await whileMounting(world, spec, (mounted) =>
    runShim({
      args: ['restore', '--', world.criu(), ...restoreArgs({ ...paths, externals: restoreExternals(spec, paths) })],
      records: records(guest, spec),
      timeoutMs: RESTORE_MS,
      signal: guest.stop.signal,
      heard: (text) => text.includes('mounted') && mounted(),
    }),
  );
  if (end.status !== 0)
    throw new PlumpError(
      'PLUMP_REFUSED',
      `CRIU cannot restore the job: ${whyFailed(end, `${paths.images}/restore.log`)}`,
    );
  await untilStopped(guest);
  // CRIU would tell the number that it has where CRIU is.
  const first = tasksOf(guest).find(({ pid }) => pid === 1);
  guest.note({ ...(first ? { pid: first.hostPid } : {}), stopped: stoppedBefore(guest, dump) });
  await checkGuest(guest, spec, dump);
  guest.note({ state: 'prepared' });
}

/** The name of the NFS client is needed while home's files are mounted: what comes after may wait for a lock, and others must not. */
async function whileMounting(
  { identifiers }: Guest['world'],
  { nfs }: JobSpec,
  run: (mounted: () => void) => Promise<ShimEnd>,
): Promise<ShimEnd> {
  const mounted = Promise.withResolvers<void>();
  let running: Promise<ShimEnd> | undefined;
  await identifiers.use(nfs?.identifier ?? '', async () => {
    running = run(mounted.resolve);
    await Promise.race([mounted.promise, running.catch(() => {})]);
  });
  return await (running as Promise<ShimEnd>);
}

/** CRIU lets go of tasks with a SIGSTOP to come: where the CPU is busy they have not all been there yet. The check that follows finds those that never stop. */
async function untilStopped(guest: Guest): Promise<void> {
  const { clock } = guest.world;
  const limit = clock.now() + STOP_MS;
  while (!tasksOf(guest).every(isStopped) && clock.now() < limit) await sleep(clock, STOP_POLL_MS);
}

/** What home has unmounted since is not looked for. */
function forgetMounts(images: string, { mounts }: JobSpec): void {
  const gone = new Set(mounts.flatMap((one) => (one.gone ? one.path : [])));
  if (gone.size === 0) return;
  for (const name of readdirSync(images).filter((one) => /^mountpoints-\d+\.img$/.test(one)))
    writeFileSync(`${images}/${name}`, withoutMounts(readFileSync(`${images}/${name}`), gone));
}

function narrowCpuCheck(file: string): void {
  const image = readFileSync(file);
  keepVisibleCpuState(image);
  writeFileSync(file, image);
}

function repairFiles(file: string): void {
  const image = readFileSync(file);
  if (rearmTimers(image) + forgetSizes(image) > 0) writeFileSync(file, image);
}

/** f7 step 13: its cable is plugged in, and it runs. */
export async function activateGuest(guest: Guest): Promise<void> {
  if (guest.record.state === 'running') return;
  if (guest.record.state !== 'prepared')
    throw new PlumpError('PLUMP_REFUSED', `job ${guest.ref.id} is in the state ${guest.record.state}, not prepared`);
  await guest.connect();
  setWindowScaling(guest.names.namespace, true);
  guest.openRelay();
  continueTasks(guest);
  removeMounts([guest.paths.images]);
  guest.note({ state: 'running', images: false });
  guest.tellMove(guest.record.want.source, guest.world.self);
}

/** Everything runs again, but for what was stopped before the move. */
export function continueTasks(guest: Guest): void {
  const { stopped } = guest.record;
  for (const task of tasksOf(guest))
    if (isStopped(task) && !stopped.includes(task.hostPid)) process.kill(task.hostPid, 'SIGCONT');
}

function records(guest: Guest, spec: JobSpec): ShimRecord[] {
  const { paths, names, ref, world } = guest;
  const ends = { home: ref.home, self: world.self };
  const mounts = spec.nfs ? restoreMounts(spec, spec.nfs, ends) : [];
  return [
    ['overlayns', world.namespaceFile],
    ['cgroup', guest.cgroup.folder],
    ['netns', names.namespace],
    ['root', paths.folder],
    ...mounts.map((one) => ['mount', mountRecord(one)] as const),
    ...(spec.terminal ? [['tty', TERMINAL] as const] : []),
    ...spec.user.groups.map((group) => ['group', String(group)] as const),
  ];
}

function stoppedBefore(guest: Guest, dump: DumpRecord): number[] {
  return tasksOf(guest).flatMap((task) => (dump.quiet.stopped.includes(task.pid) ? [task.hostPid] : []));
}

/**
 * Off while connections are restored, or those whose other end does not scale windows are told of one of four bytes
 * (evidence f7 §6).
 */
function setWindowScaling(namespace: string, on: boolean): void {
  using inside = openNamespace(namespace);
  inside.run(() => writeFileSync('/proc/sys/net/ipv4/tcp_window_scaling', on ? '1' : '0'));
}
