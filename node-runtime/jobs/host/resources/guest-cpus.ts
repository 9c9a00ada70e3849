// Gives each job with `--cores` its own CPUs. Programs count the CPUs of their affinity or those that sysfs lists as
// online, so the job gets both. Unlike variables, that reaches every language, and the user's variables still win.
import { closeSync, constants, fchmodSync, ftruncateSync, openSync, writeSync } from 'node:fs';
import { messageOf } from '../../../common/base/errors.ts';
import { readCpus } from '../../../system/linux/cpu-topology.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { chooseCpus } from '../core/cpu-choice.ts';
import { CPU_LIST } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';
import { hasAffinity, MAX_AFFINITY_CPUS, setAffinity } from '../linux/affinity.ts';

/** A thread that is created during a pass can inherit the old CPUs. */
const MAX_PASSES = 4;

/** Chooses the CPUs of a guest that is about to start or to be restored. A repeated call changes nothing. */
export function assignCpus(guest: Guest, { cores }: JobSpec, all: readonly Guest[]): void {
  if (cores === undefined || guest.record.cpus !== undefined) return;
  guest.update({ cpus: chooseCpus(usableCpus(), cores === 'all' ? Infinity : cores, takenBy(all, guest)) });
}

/** Writes the file that stands for the list of online CPUs in the job. */
export function writeCpuList({ record: { cpus }, paths }: Guest): void {
  if (cpus === undefined) return;
  // It is overwritten in place, because it is mounted and a reader must never find it empty.
  const fd = openSync(`${paths.dev}/${CPU_LIST}`, constants.O_WRONLY | constants.O_CREAT);
  try {
    ftruncateSync(fd, writeSync(fd, `${cpus.join()}\n`));
    fchmodSync(fd, 0o444);
  } finally {
    closeSync(fd);
  }
}

/** Confines a restored guest, whose threads have CRIU's affinity and have not run yet. */
export function pinRestored({ record: { cpus }, cgroup }: Guest): void {
  if (cpus === undefined) return;
  for (const thread of cgroup.threads()) setAffinity(thread, cpus);
}

/** Moves guests to the better CPUs that another one has left. A thread that has chosen its own CPUs keeps them. */
export function spreadCpus(all: readonly Guest[]): void {
  const pinned = all.filter(({ record }) => record.cpus !== undefined && record.state === 'running');
  const machine = pinned.length === 0 ? [] : usableCpus();
  for (const guest of pinned) {
    const before = guest.record.cpus ?? [];
    const cpus = chooseCpus(machine, before.length, takenBy(all, guest), before);
    if (cpus.join() === before.join()) continue;
    try {
      moveThreads(guest, before, cpus);
      guest.update({ cpus });
      writeCpuList(guest);
    } catch (error) {
      guest.context.log.warn('cannot record the CPUs of a guest', { job: guest.ref.id, error: messageOf(error) });
    }
  }
}

function moveThreads({ cgroup }: Guest, from: readonly number[], to: readonly number[]): void {
  for (let pass = 0; pass < MAX_PASSES; pass++) {
    const threads = cgroup.threads().filter((thread) => hasAffinity(thread, from));
    if (threads.length === 0) return;
    for (const thread of threads) setAffinity(thread, to);
  }
}

function usableCpus(): ReturnType<typeof readCpus> {
  return readCpus().filter(({ cpu }) => cpu < MAX_AFFINITY_CPUS);
}

function takenBy(all: readonly Guest[], except: Guest): number[] {
  return all.flatMap((guest) => (guest === except || guest.isTrial ? [] : (guest.record.cpus ?? [])));
}
