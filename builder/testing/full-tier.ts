// The full tier: independent parts with all tests that are too slow for the gate.
import { randomInt } from 'node:crypto';
import { PlumpError } from '#runtime/base/errors.ts';
import type { Kind, Stage } from './kinds.ts';
import { SANITIZER_SUITES } from './sanitizer-suites.ts';

const PART_BUDGET_MINUTES = 9;

/** One part. Its tests are in test/full/NAME, and it starts its own virtual PCs. */
export interface Part {
  readonly name: string;
  readonly kind: Kind;
  readonly summary: string;
  /** Prefixes of the source paths that it tests. */
  readonly covers: readonly string[];
}

const runtime = (...names: string[]) => names.map((name) => `node-runtime/${name}`);
const builder = (...names: string[]) => names.map((name) => `builder/${name}`);

const BUILD = [
  ...builder('cache/', 'formats/', 'host/', 'plan/', 'progress/', 'render/', 'steps/'),
  ...builder('commands/build', 'commands/check'),
];
const BOOT = ['rootfs/', ...builder('lab/', 'render/', 'steps/', 'commands/boot')];
const JOBS = runtime(
  'job/',
  'home/',
  'host/',
  'criu/',
  'exports/',
  'rpc/',
  'native/',
  'agent/',
  'commands/',
  'client/',
);
const BALANCE = runtime('balance/', 'settings/', 'home/', 'agent/', 'commands/', 'client/');
const NETWORK = runtime('nic/', 'discovery/', 'overlay/', 'membership/', 'agent/');
const I586 = [...BOOT, ...runtime('engine/')];
const LAB = builder('lab/', 'commands/lab');
const PACKAGE = [
  ...runtime('head/', 'package-hook', 'commands/installed-agent', 'commands/join', 'cli/'),
  ...builder('debian/', 'formats/ar', 'render/debian-package', 'steps/make-deb', 'steps/make-head'),
];

const part = (name: string, kind: Kind, summary: string, ...covers: string[]): Part => ({
  name,
  kind,
  summary,
  covers,
});

export const FULL_PARTS: readonly Part[] = [
  part(
    'fuzz',
    'fuzz',
    'the fuzz tests with a fresh seed',
    'test/fuzz/',
    'builder/formats/',
    ...NETWORK,
    ...runtime('balance/wire/', 'native/', 'home/native/', 'host/native/', 'job/native/', 'commands/batch/'),
  ),
  part(
    'sanitizers',
    'integration',
    'the C programs and the engine under ASan and UBSan',
    ...JOBS,
    ...runtime('capture/native/', 'mfs/native/', 'engine/native/'),
  ),
  part(
    'homefs',
    'integration',
    'the FUSE client and the file server, without a cluster',
    ...runtime('exports/native/', 'native/'),
  ),
  part('build-input', 'build', 'bad kernels, full disks, no network, Ctrl-C', ...BUILD),
  part('build-output', 'build', 'a custom image, its records, reproducible bytes', 'rootfs/', ...BUILD),
  part('install', 'build', 'a copy that npm installed builds an ISO', ...BUILD),
  part(
    'addons',
    'build',
    'package add, list and remove, --firmware, sbatch and Java',
    'docs/slurm/',
    ...BUILD,
    ...builder('addons/', 'commands/package'),
  ),
  part('boot', 'boot', 'more firmware and media, unfit PCs, the KVM probe', ...BOOT),
  part(
    'netboot',
    'boot',
    'a USB NIC, a second network, an incomplete iPXE (needs root)',
    ...BOOT,
    ...runtime('serve/'),
  ),
  part('console', 'boot', "a node's screen and keys, plumpos boot", ...BOOT, ...runtime('nic/', 'agent/')),
  part(
    'membership',
    'cluster',
    'failure detection, rejoining, the wire, lab commands',
    ...NETWORK,
    ...LAB,
    ...runtime('settings/'),
  ),
  part(
    'head',
    'cluster',
    'join and leave, several NICs, the lifetime of a lab',
    ...NETWORK,
    ...LAB,
    ...runtime('head/', 'commands/'),
  ),
  part('native', 'cluster', 'the native lab: isolation, migration, faults, cleanup (needs root)', ...LAB, 'rootfs/'),
  part(
    'room',
    'cluster',
    '50 native members run 2,000 jobs through faults (needs root)',
    ...JOBS,
    ...NETWORK,
    ...BALANCE,
    ...LAB,
  ),
  part('races', 'cluster', 'jobs move while they fork, exec and replace files (needs root)', ...JOBS),
  part('many-jobs', 'cluster', 'one home runs 2,000 jobs at once (needs root)', ...JOBS, ...BALANCE),
  part(
    'serve',
    'cluster',
    'serve, admit and the Slurm recipe',
    ...BOOT,
    ...runtime('serve/', 'admit/'),
    'builder/addons/',
    'docs/slurm/',
  ),
  part(
    'serve-network',
    'integration',
    'serve beside firewalls, routers and other DHCP clients',
    ...runtime('serve/', 'admit/', 'overlay/', 'nic/'),
  ),
  part(
    'desktop',
    'cluster',
    'a head with NetworkManager and ufw joins, serves, captures and suspends',
    ...NETWORK,
    ...LAB,
    ...runtime('serve/', 'admit/', 'head/', 'capture/', 'linux/stay-awake'),
  ),
  part('guests', 'cluster', "a remote job has home's files and streams, and outlives the agents", ...JOBS),
  part('bad-day', 'cluster', 'jobs migrate and resume over a link with loss and delay, from btrfs', ...JOBS, ...LAB),
  part('moves', 'cluster', 'many kinds of jobs migrate', ...JOBS),
  part('surroundings', 'cluster', "migrating jobs keep home's PIDs, names, ports and disks", ...JOBS),
  part('at-home', 'cluster', 'deleted files, locks and background processes migrate', ...JOBS),
  part('homes', 'cluster', 'homes on NFS, autofs, FUSE and btrfs; a directory service', ...JOBS),
  part('precopy', 'cluster', 'pre-copy, its faults, and firewalls between members', ...JOBS),
  part('checkpoints', 'cluster', 'jobs outlive power cuts of hosts and home', ...JOBS, ...runtime('checkpoint/')),
  part(
    'trial-restore',
    'cluster',
    'checkpoints are tested without harm to the job',
    ...JOBS,
    ...runtime('checkpoint/'),
  ),
  part(
    'upgrade',
    'cluster',
    'a head of the last release is upgraded',
    ...runtime('head/', 'checkpoint/', 'history/', 'model/'),
  ),
  part('package', 'cluster', 'plumpos.deb: lintian, completion, and apt on a head with jobs (needs root)', ...PACKAGE),
  part('package-change', 'cluster', "a head changes from the last release's tarball to plumpos.deb", ...PACKAGE),
  part('power', 'cluster', 'off, reboot, wake and a bug report', ...JOBS, 'rootfs/', ...runtime('power/', 'nic/')),
  part('capture', 'cluster', 'ordinary processes migrate on request', ...JOBS, ...runtime('capture/')),
  part('plain', 'cluster', 'prove --plain on a node', ...BALANCE, ...runtime('capture/')),
  part(
    'zdtm',
    'cluster',
    "CRIU's tests of kernel state pass after a capture and a migration",
    ...JOBS,
    ...runtime('capture/'),
  ),
  part('zdtm-memory', 'cluster', "the same for CRIU's tests of memory mappings", ...JOBS, ...runtime('capture/')),
  part('auto', 'cluster', 'ordinary processes spread by themselves', ...BALANCE, ...runtime('capture/')),
  part('hosts', 'cluster', 'limits, lost homes, full disks, hostile hosts', ...JOBS),
  part('faults', 'cluster', 'power cuts during migrations', ...JOBS),
  part('aborts', 'cluster', 'partitions, failed restores, forged images', ...JOBS),
  part(
    'getting-started',
    'cluster',
    'the commands of the getting-started page, as they are printed',
    ...JOBS,
    ...LAB,
    ...runtime('capture/'),
  ),
  part('examples', 'cluster', 'POV-Ray, flac and Open MPI; jobs that reach each other', ...JOBS, 'docs/examples/'),
  part('stress', 'cluster', 'plumpos stress on a head and on a node, and Ctrl-C', ...JOBS),
  part('cpus', 'cluster', 'jobs are adapted to older CPUs', ...JOBS),
  part('cpu-guard', 'cluster', 'jobs are guarded on older CPUs and brought home', ...JOBS),
  part('cpu-levels', 'cluster', 'migration to kernels that have turned registers off', ...JOBS),
  part('cpu-programs', 'cluster', 'gcc, POV-Ray, NumPy, FFmpeg, Go and a JVM on older CPUs', ...runtime('host/')),
  part('lockdown', 'cluster', 'migration between nodes with Secure Boot', ...JOBS, ...BOOT),
  part('old-head', 'cluster', 'a Debian 12 head with Debian 13 nodes', ...JOBS, 'rootfs/', 'builder/steps/'),
  part('old-nodes', 'cluster', 'a Debian 13 head with Debian 12 nodes', ...JOBS, 'rootfs/', ...BUILD),
  part('new-kernel', 'cluster', "nodes with the kernel of Debian's backports", ...JOBS, 'rootfs/', ...BUILD),
  part('i586', 'cluster', 'a Pentium and a Pentium III work in a 64-bit cluster', ...JOBS, ...NETWORK, ...I586),
  part('i586-boot', 'boot', 'the 32-bit image with little RAM, ISA cards, USB and pxelinux', ...BUILD, ...I586),
  part('settings', 'cluster', 'stay, block, expel and decay steer the balancer', ...BALANCE),
  part(
    'roles',
    'cluster',
    "roles, an owner's return, and limits for guests",
    ...BALANCE,
    ...runtime('pools/', 'host/'),
  ),
  part('mfs', 'cluster', '/mfs: rights, migration, balancing, a dead member', ...JOBS, ...runtime('mfs/', 'balance/')),
  part('hpc', 'cluster', 'masks, locks and /run/hpc', ...BALANCE, ...runtime('hpc/')),
  part(
    'web',
    'cluster',
    'a job is dragged in the web page; history; ctl --on',
    ...BALANCE,
    ...runtime('web/', 'history/'),
  ),
  part('spread', 'cluster', 'prove, unequal members, a node that joins', ...BALANCE),
  part('trouble', 'cluster', 'balancing with refusals, starvation, low memory and faults', ...BALANCE),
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
    lanes: [chosen.name === 'sanitizers' ? SANITIZER_SUITES : [suite]],
  };
}
