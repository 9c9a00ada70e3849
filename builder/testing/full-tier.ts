// The full tier: independent parts with all tests that are too slow for the gate.
import { randomInt } from 'node:crypto';
import { PlumpError } from '#runtime/base/errors.ts';
import type { Kind, Stage } from './kinds.ts';
import { SANITIZER_SUITES } from './sanitizer-suites.ts';

const PART_BUDGET_MINUTES = 9;

/** One part. Its tests are in test/full/NAME, and it can run alone. */
export interface Part {
  readonly name: string;
  readonly kind: Kind;
  readonly summary: string;
  /** Neighbouring parts with the same name here use one lab. Only the last of them may damage it. */
  readonly sharedLab?: 'jobs' | 'balancing' | 'small-node' | undefined;
}

const part = (name: string, kind: Kind, summary: string, sharedLab?: Part['sharedLab']): Part => ({
  name,
  kind,
  summary,
  sharedLab,
});

/** The parts in the order in which they run. The quick ones come first. */
export const FULL_PARTS: readonly Part[] = [
  // For root, these run in a native lab.
  part('at-home', 'cluster', 'deleted files, locks and background processes migrate'),
  part('moves', 'cluster', 'many kinds of jobs migrate'),
  part('guests', 'cluster', "a remote job has home's files and streams, and outlives the agents"),
  part('lanes', 'cluster', 'jobs that follow each other in a lane find nothing of each other, and run once'),
  part('together', 'cluster', 'sweeps of programs with common habits equal xargs -P (needs root)'),
  part('pids', 'cluster', 'jobs have different PIDs, also after moves, resumes and restarts'),
  part('capture', 'cluster', 'ordinary processes migrate on request'),
  part('capture-ties', 'cluster', 'captured processes keep their sockets, locks, timers and deleted files'),
  part('everyday', 'cluster', "Debian's programs are captured and moved while they compute (needs root)"),
  part('checkpoints', 'cluster', 'jobs outlive power cuts of their hosts'),
  part('trial-restore', 'cluster', 'checkpoints are tested without harm to the job'),
  part('aborts', 'cluster', 'partitions, failed restores, forged images'),
  part('faults', 'cluster', 'power cuts during migrations'),
  part('races', 'cluster', 'jobs move while they fork, exec and replace files (needs root)'),
  part('zdtm', 'cluster', "CRIU's tests of kernel state pass after a capture and a migration"),
  part('zdtm-memory', 'cluster', "the same for CRIU's tests of memory mappings"),
  part('zdtm-files', 'cluster', "the same for CRIU's tests of deleted files, locks, socket pairs and timers"),
  part('web', 'cluster', 'a job is dragged in the web page; history; ctl --on'),
  part('examples', 'cluster', 'POV-Ray, flac and Open MPI'),
  part('sweeps', 'cluster', 'a detached sweep outlives its user, its processes and a power cut of home'),
  part('inner-jobs', 'cluster', 'a job starts jobs, and workers and their master reach each other'),
  part('slurm', 'cluster', 'sbatch, squeue, scancel and sacct'),
  part('workflows', 'cluster', 'Snakemake, ninja, pytest, R and Dask use the nodes (needs root)'),
  part('own-cpus', 'cluster', 'programs see the CPUs of --cores, also after a migration'),
  part('native', 'cluster', 'the native lab: isolation, migration, faults, cleanup (needs root)'),
  part('peers', 'cluster', 'a head behind a router, NAT or a VPN runs and migrates jobs'),
  part('upkeep', 'cluster', 'a node on battery sends its guests away, and one of another protocol is rebooted'),
  part('refusals', 'cluster', 'a member that refuses jobs is asked less often, and a lost batch job is retried'),
  part('stress', 'cluster', 'plumpos stress on a head and on a node, and Ctrl-C'),
  part('hpc', 'cluster', 'masks, locks and /run/hpc', 'balancing'),
  part('settings', 'cluster', 'stay, block, expel and decay steer the balancer', 'balancing'),
  part('spread', 'cluster', 'prove, unequal members, a node that joins', 'balancing'),
  part('roles', 'cluster', 'roles and the load limit steer the balancer'),
  part('many-jobs', 'cluster', 'one home runs 2,000 jobs at once (needs root)'),
  part('room', 'cluster', '50 native members run 2,000 jobs through faults (needs root)'),
  // These need no lab.
  part('fuzz', 'fuzz', 'the fuzz tests with a fresh seed'),
  part('serve-network', 'integration', 'serve beside firewalls, routers and other DHCP clients'),
  part('sanitizers', 'integration', 'the C programs and the engine under ASan and UBSan'),
  part('build-input', 'build', 'bad kernels, full disks, no network, Ctrl-C'),
  part('build-output', 'build', 'a custom image, its records, reproducible bytes'),
  part('install', 'build', 'a copy that npm installed builds an ISO'),
  // The others run in virtual PCs.
  part('plain', 'cluster', 'prove --plain on a node', 'jobs'),
  part('isolation', 'cluster', 'guests see nothing of their host or of other users, and keep their terminal', 'jobs'),
  part('surroundings', 'cluster', "migrating jobs keep home's PIDs, names, ports and disks", 'jobs'),
  part('shipped', 'cluster', 'samples of the native parts, on the shipped kernel and CRIU', 'jobs'),
  part('precopy', 'cluster', 'pre-copy, its faults, incremental checkpoints, and firewalls between members', 'jobs'),
  part('shipped-faults', 'cluster', 'a partition and a power cut during migrations, on nodes with disks'),
  part('addons', 'build', 'package add, list and remove, --firmware, sbatch and Java'),
  part('boot', 'boot', 'more firmware and media, unfit PCs, the KVM probe'),
  part('sticks', 'boot', 'sticks as Rufus and Ventoy make them'),
  part('hardware', 'boot', "a laptop's battery and heat, a watchdog, the serial port and slow links"),
  part('wifi', 'build', 'build --wifi, and a node that joins through a simulated access point'),
  part('netboot', 'boot', 'a USB NIC, a second network, an incomplete iPXE (needs root)'),
  part('console', 'boot', "a node's screen and keys, plumpos boot"),
  part('membership', 'cluster', 'failure detection, rejoining, the wire, lab commands'),
  part('head', 'cluster', 'join and leave, several NICs, the lifetime of a lab'),
  part('serve', 'cluster', 'serve, admit and the Slurm recipe'),
  part('desktop', 'cluster', 'a head with NetworkManager and ufw joins, serves, captures and suspends'),
  part('bad-day', 'cluster', 'jobs migrate and resume over a link with loss and delay, from btrfs'),
  part('homes', 'cluster', 'homes on NFS, autofs, FUSE and btrfs; a directory service'),
  part('upgrade', 'cluster', 'a head of the last release is upgraded'),
  part('package', 'cluster', 'plumpos.deb: lintian, completion, and apt on a head with jobs (needs root)'),
  part('package-change', 'cluster', "a head changes from the last release's tarball to plumpos.deb"),
  part('power', 'cluster', 'off, reboot, wake and a bug report'),
  part('hosts', 'cluster', 'limits, lost homes, full disks, hostile hosts'),
  part('memory', 'cluster', 'a job that outgrows its node moves or is killed, and harms no other'),
  part('getting-started', 'cluster', 'the commands of the getting-started page, as they are printed'),
  part('cpus', 'cluster', 'jobs are adapted to older CPUs'),
  part('cpu-guard', 'cluster', 'jobs are guarded on older CPUs and brought home'),
  part('cpu-levels', 'cluster', 'migration to kernels that have turned registers off'),
  part('cpu-programs', 'cluster', 'gcc, POV-Ray, NumPy, FFmpeg, Go and a JVM on older CPUs'),
  part('threads', 'cluster', 'jobs use every core before a second thread'),
  part('lockdown', 'cluster', 'migration between nodes with Secure Boot'),
  part('old-head', 'cluster', 'a Debian 12 head with Debian 13 nodes'),
  part('old-nodes', 'cluster', 'a Debian 13 head with Debian 12 nodes'),
  part('new-kernel', 'cluster', "nodes with the kernel of Debian's backports"),
  part('i586', 'cluster', 'a Pentium and a Pentium III work in a 64-bit cluster'),
  part('i586-boot', 'boot', 'the 32-bit image with little RAM, ISA cards, USB and pxelinux'),
  part('mfs', 'cluster', '/mfs: rights, migration, balancing, a dead member'),
  part('auto-groups', 'cluster', "R's workers spread by themselves, and a pool of Python's moves as a whole"),
  part('auto', 'cluster', 'ordinary processes spread by themselves', 'small-node'),
  part('owner', 'cluster', "an owner's return, and the CPU limit for guests", 'small-node'),
  part('trouble', 'cluster', 'balancing with starvation, low memory and faults', 'small-node'),
  part('home-reboot', 'cluster', 'a checkpoint outlives a reboot of its home'),
];

export function globsOfPart({ name }: Part): readonly string[] {
  return [name === 'fuzz' ? 'test/fuzz/*.test.ts' : `test/full/${name}/*.test.ts`];
}

/** The named parts, or all of them. @throws PlumpError PLUMP_USAGE for an unknown name */
export function chooseParts(names: readonly string[]): readonly Part[] {
  const all = FULL_PARTS.map(({ name }) => name);
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new PlumpError('PLUMP_USAGE', `unknown part of the full tier '${unknown}'`, {
      hint: `parts: ${all.join(', ')}`,
    });
  return names.length === 0 ? FULL_PARTS : FULL_PARTS.filter(({ name }) => names.includes(name));
}

/** The stage that runs a part. A seed in the environment repeats a fuzz run. */
export function stageOfPart(chosen: Part, env: Readonly<Record<string, string | undefined>>): Stage {
  const seed = chosen.kind === 'fuzz' ? { PLUMPOS_SEED: env['PLUMPOS_SEED'] ?? `${randomInt(2 ** 32)}` } : {};
  const suite = { kind: chosen.kind, globs: globsOfPart(chosen), env: seed };
  return {
    name: chosen.name,
    budgetMinutes: PART_BUDGET_MINUTES,
    needs32BitImage: chosen.name.startsWith('i586'),
    sharedLab: chosen.sharedLab,
    lanes: [chosen.name === 'sanitizers' ? SANITIZER_SUITES : [suite]],
  };
}
