// The cgroups of a native lab. They hold each machine's processes and limit its speed.

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** A slowed machine runs for a part of each period. The kernel accepts no quota below 1 ms. */
const PERIOD_US = 10_000;
const MIN_QUOTA_US = 1000;

/**
 * Waits for the end of its input, which also comes when the lab's process is killed. It then kills all processes in
 * the cgroups that it is given, and removes these.
 */
const CLEANER = `read -r _
for try in $(seq 600); do
  left=
  for cgroup; do
    [ ! -e "$cgroup/cgroup.kill" ] || echo 1 >"$cgroup/cgroup.kill"
    [ ! -d "$cgroup" ] || find "$cgroup" -depth -type d -exec rmdir {} + || left=yes
  done
  [ -n "$left" ] || exit 0
  sleep 0.1
done
exit 1`;

/** One cgroup in the unified hierarchy, and one more if the CPU controller is mounted as cgroup v1. */
export class LabCgroup implements AsyncDisposable {
  readonly directories: readonly string[];

  private constructor(directories: readonly string[]) {
    this.directories = directories;
    for (const directory of directories) mkdirSync(directory);
  }

  /**
   * Creates the parent of all machines' cgroups. It is removed even if this process is killed.
   * @throws PlumpError PLUMP_LAB if this machine has no cgroup v2
   */
  static open(): Pick<LabCgroup, 'child'> & AsyncDisposable {
    const name = `plumpos-lab-${randomBytes(4).toString('hex')}`;
    const directories = hierarchies().map((mount) => path.join(mount, name));
    const cleaner = startCleaner(directories);
    const parent = new LabCgroup(directories);
    const [unified] = directories;
    for (const controller of readFileSync(`${unified}/cgroup.controllers`, 'utf8').match(/\b(cpu|memory|pids)\b/g) ??
      [])
      writeFileSync(`${unified}/cgroup.subtree_control`, `+${controller}`);
    return { child: (machine) => parent.child(machine), [Symbol.asyncDispose]: cleaner };
  }

  child(name: string): LabCgroup {
    return new LabCgroup(this.directories.map((directory) => path.join(directory, name)));
  }

  /**
   * Limits the processes to this many CPUs' worth of time, or lifts the limit.
   * @throws PlumpError PLUMP_LAB if the kernel cannot limit them
   */
  limit(cpus: number | undefined): void {
    const periodUs = Math.max(PERIOD_US, Math.ceil(MIN_QUOTA_US / (cpus ?? 1)));
    const quotaUs = cpus === undefined ? undefined : Math.round(cpus * periodUs);
    const directory = this.directories.at(-1);
    if (existsSync(`${directory}/cpu.max`))
      return writeFileSync(`${directory}/cpu.max`, `${quotaUs ?? 'max'} ${periodUs}`);
    if (existsSync(`${directory}/cpu.cfs_quota_us`)) {
      writeFileSync(`${directory}/cpu.cfs_period_us`, `${periodUs}`);
      return writeFileSync(`${directory}/cpu.cfs_quota_us`, `${quotaUs ?? -1}`);
    }
    if (cpus !== undefined)
      throw new PlumpError('PLUMP_LAB', "cannot slow a machine down: this machine's cgroups have no CPU controller");
  }

  /** Gives the processes this many times the usual share of the CPUs while they are busy. */
  weigh(factor: number): void {
    for (const [name, usual] of [
      ['cpu.weight', 100],
      ['cpu.shares', 1024],
    ] as const) {
      const file = `${this.directories.at(-1)}/${name}`;
      if (existsSync(file)) writeFileSync(file, `${factor * usual}`);
    }
  }

  /** Kills all processes, and returns when they and the cgroup are gone. */
  [Symbol.asyncDispose](): Promise<void> {
    return startCleaner(this.directories)();
  }
}

/** Returns the function that makes the cleaner do its work. */
function startCleaner(directories: readonly string[]): () => Promise<void> {
  const cleaner = spawn('sh', ['-c', CLEANER, 'sh', ...directories], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  const exited = once(cleaner, 'exit');
  return async () => {
    cleaner.stdin.end();
    const [status] = (await exited) as [number | null];
    if (status !== 0) throw new PlumpError('PLUMP_LAB', `the processes in ${directories[0]} did not end`);
  };
}

/** Returns the mount points of the unified hierarchy and, if there is one, of a v1 hierarchy with the CPU controller. */
function hierarchies(): string[] {
  const mounts = readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' '));
  const unified = mounts.find(([, , type]) => type === 'cgroup2')?.[1];
  const cpu = mounts.find(([, , type, options]) => type === 'cgroup' && options?.split(',').includes('cpu'))?.[1];
  if (unified === undefined) throw new PlumpError('PLUMP_LAB', 'a native lab needs cgroup v2, which is not mounted');
  return cpu === undefined ? [unified] : [unified, cpu];
}
