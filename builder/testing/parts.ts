// The parts: independent groups of longer tests. Those of one part are in test/full/NAME.
import type { Kind } from './kinds.ts';

export interface Part {
  readonly name: string;
  readonly kind: Kind;
  readonly summary: string;
  /** Neighbouring parts with the same name here use one lab. Only the last of them may damage it. */
  readonly sharedLab?: 'jobs' | 'balancing' | 'small-node' | undefined;
  /** What it needs from a virtual PC that the native lab cannot give. */
  readonly needs?: string;
}

const part = (name: string, kind: Kind, summary: string, sharedLab?: Part['sharedLab']): Part => ({
  name,
  kind,
  summary,
  sharedLab,
});

/** `test all` has these. For root, they run in a native lab. */
export const NATIVE_PARTS: readonly Part[] = [
  part('at-home', 'cluster', 'deleted files, locks and background processes migrate'),
  part('moves', 'cluster', 'many kinds of jobs migrate'),
  part('guests', 'cluster', "a remote job has home's files and streams, and outlives the agents"),
  part('lanes', 'cluster', 'jobs that follow each other in a lane find nothing of each other, and run once'),
  part('link', 'cluster', 'hosts keep and pass on what they read; installed software; a slow link (needs root)'),
  part('together', 'cluster', 'sweeps of programs with common habits equal xargs -P (needs root)'),
  part('pids', 'cluster', 'jobs have different PIDs, also after moves, resumes and restarts'),
  part('capture', 'cluster', 'ordinary processes migrate on request'),
  part('capture-ties', 'cluster', 'captured processes keep their sockets, locks, timers and deleted files'),
  part('runtimes', 'cluster', 'jobs keep mapped locks and pidfds, and move to a cold host with another /proc'),
  part('checkpoints', 'cluster', 'jobs outlive power cuts of their hosts'),
  part('trial-restore', 'cluster', 'checkpoints are tested without harm to the job'),
  part('aborts', 'cluster', 'partitions, failed restores, forged images'),
  part('faults', 'cluster', 'power cuts during migrations'),
  part('races', 'cluster', 'jobs move while they fork, exec and replace files (needs root)'),
  part('zdtm', 'cluster', "CRIU's tests of kernel state survive a capture and a move, or are refused as unsupported"),
  part('zdtm-memory', 'cluster', "the same for CRIU's tests of memory mappings"),
  part('zdtm-files', 'cluster', "the same for CRIU's tests of deleted files, locks, socket pairs and timers"),
  part('web', 'cluster', 'a job is dragged in the web page; history; ctl --on'),
  part('examples', 'cluster', 'POV-Ray, flac and Open MPI'),
  part('sweeps', 'cluster', 'a detached sweep outlives its user, its processes and a power cut of home'),
  part('inner-jobs', 'cluster', 'a job starts jobs, and workers and their master reach each other'),
  part('slurm', 'cluster', 'sbatch, squeue, scancel and sacct'),
  part('slurm-steps', 'cluster', 'srun, and jobs that submit jobs, across hosts'),
  part('own-cpus', 'cluster', 'programs see the CPUs of --cores, also after a migration'),
  part('peers', 'cluster', 'a head behind a router, NAT or a VPN runs and migrates jobs'),
  part('upkeep', 'cluster', 'a node on battery sends its guests away, one of another protocol is rebooted; a new key'),
  part('surroundings', 'cluster', "migrating jobs keep home's PIDs, names and ports"),
  part('hosts', 'cluster', 'lost homes, hostile hosts, a host that shuts down'),
  part('absence', 'cluster', 'jobs wait for a home that is offline, unless somebody waits for their locks'),
  part('late-signals', 'cluster', 'signals and keys for jobs whose host is cut off'),
  part('late-writes', 'cluster', 'jobs that have failed, or were ended on a host out of reach, change no files'),
  part('mfs', 'cluster', '/mfs: rights, refusals, jobs that follow their files, a dead member'),
  part('membership', 'cluster', 'failure detection, rejoining, lab commands'),
  part('steering', 'cluster', 'sweeps and Slurm jobs are shown, paused and requeued; a job has its own FUSE mount'),
  part('confine', 'cluster', 'confined jobs get their list and nothing else, and each refusal is named'),
  part(
    'confine-hosts',
    'cluster',
    "root of a node cannot reach a user's credentials, or a confined user's other files",
  ),
  part(
    'full-room',
    'cluster',
    'hosts with 16 CPUs, groups of inputs, and the starts of an array on a disk (needs root)',
  ),
  part('restarts', 'cluster', 'commands return when their effect holds, with delayed calls and restarted agents'),
  part('native', 'cluster', 'the native lab: isolation, migration, faults, cleanup (needs root)'),
  part('spread', 'cluster', 'prove, unequal members, a node that joins'),
];

/** These need no virtual PC either, but each would take the whole machine for minutes. */
const SLOW_PARTS: readonly Part[] = [
  part('hpc', 'cluster', 'masks, locks and /run/hpc', 'balancing'),
  part('settings', 'cluster', 'stay, block, expel and decay steer the balancer', 'balancing'),
  part('shared-files', 'cluster', 'threads of migrating jobs share files on ext4 and btrfs'),
  part('locks', 'cluster', "a directory's lock holds, and a mutex, semaphore or mapping that cannot fails its job"),
  part('own-locks', 'cluster', 'LMDB, GNU sem and locked counters lose no update on several members (needs root)'),
  part(
    'stand-ins',
    'cluster',
    'a PID means the same process in every job and at home; jobs at home use the file server',
  ),
  part('short-jobs', 'cluster', 'a sweep gives the same results whether or not its jobs go on with a next command'),
  part('undo', 'cluster', 'a resume takes back what its job has changed since the checkpoint, and nothing else'),
  part('repeats', 'cluster', 'random file work is resumed through faults, and no repeat doubles or splices its output'),
  part('web-sweeps', 'cluster', 'the web page says what the commands say, over TLS, and switches a node off'),
  part('defaults', 'cluster', 'without a list, other PCs get no credentials, login files or unnamed ports'),
  part('unreached', 'cluster', 'a mount, socket or FIFO that a job cannot reach never looks empty or dead'),
  part('refusals', 'cluster', 'a member that refuses jobs is asked less often, and a lost batch job is retried'),
  part('roles', 'cluster', 'roles and the load limit steer the balancer'),
  part('stress', 'cluster', 'plumpos stress on a head and on a node, and Ctrl-C'),
  part('everyday', 'cluster', "Debian's programs are captured and moved while they compute (needs root)"),
  part('workflows', 'cluster', 'Snakemake, ninja, pytest, R and Dask use the nodes (needs root)'),
  part('workflow-engines', 'cluster', "Snakemake's Slurm mode, Toil and Julia use the nodes (needs root)"),
  part('slurm-peer', 'cluster', "job files give the same results as with Debian's Slurm (needs root)"),
  part('slurm-clients', 'cluster', 'MPICH, Open MPI, submitit and dask-jobqueue in Slurm jobs (needs root)'),
  part('apps-media', 'cluster', 'Blender, ffmpeg, POV-Ray, ImageMagick and tesseract (needs root)'),
  part('apps-molecular', 'cluster', 'LAMMPS, GROMACS, BLAST, bwa and AutoDock Vina (needs root)'),
  part('apps-numeric', 'cluster', 'Octave, ngspice, Stockfish, scikit-learn and pandas (needs root)'),
  part('apps-tools', 'cluster', 'Java, go test, cargo, LibreOffice, bubblewrap and Apptainer (needs root, micromamba)'),
  part('many-jobs', 'cluster', 'one home runs 2,000 jobs at once (needs root)'),
  part('room', 'cluster', '50 native members run 2,000 jobs through faults (needs root)'),
  part('night', 'cluster', 'a sweep of 500 jobs outlives power cuts, a full disk and a broken PC (needs root)'),
  part('waits', 'cluster', 'detached work waits for members, space and its own directory; sweeps retry'),
  part(
    'upgrade-earlier',
    'cluster',
    'heads of the releases 485b6750 and 4feaeb96 are upgraded, and reboot their nodes',
  ),
  part(
    'upgrade-last',
    'cluster',
    'a checkpoint, a sweep and Slurm jobs of the release b667a0ed go on after an upgrade',
  ),
  part('fuzz', 'fuzz', 'the fuzz tests with a fresh seed'),
  part('serve-network', 'integration', 'serve beside firewalls, routers and other DHCP clients'),
  part('sanitizers', 'integration', 'the C programs and the engine under ASan and UBSan'),
  part('build-input', 'build', 'bad kernels, full disks, no network, Ctrl-C'),
  part('build-output', 'build', 'a custom image, its records, reproducible bytes'),
  part('install', 'build', 'a copy that npm installed builds an ISO'),
  part('release-strict', 'build', 'a release from an archive that lacks a part'),
];

const needing = (needs: string, ...parts: Part[]): Part[] => parts.map((each) => ({ ...each, needs }));

const VIRTUAL_PARTS: readonly Part[] = [
  needing('its own /proc/schedstat', part('plain', 'cluster', 'prove --plain on a node', 'jobs')),
  needing(
    'a kernel that a guest may attack',
    part('isolation', 'cluster', 'guests see nothing of their host or of other users, and keep their terminal', 'jobs'),
  ),
  needing(
    'its own RAM and memory controller',
    part('job-memory', 'cluster', 'a job that runs out of memory ends as a whole', 'jobs'),
  ),
  needing(
    'loop devices and cgroup controllers',
    part('host-limits', 'cluster', "limits of guests, and home's other and full disks", 'jobs'),
  ),
  needing(
    'the shipped kernel',
    part('shipped', 'cluster', 'samples of the native parts, on the shipped kernel and CRIU', 'jobs'),
  ),
  needing(
    'soft-dirty bits',
    part('precopy', 'cluster', 'pre-copy, its faults, incremental checkpoints, and firewalls between members', 'jobs'),
  ),
  needing(
    'the shipped kernel and an older CPU',
    part('shipped-locks', 'cluster', 'guarded jobs lose no update under locks, on the shipped kernel and CRIU'),
  ),
  needing(
    'disks and a real power cut',
    part('shipped-faults', 'cluster', 'a power cut during a migration, on nodes with disks'),
  ),
  needing('a boot of the image', part('addons', 'build', 'package add, list and remove, --firmware, sbatch and Java')),
  needing(
    'a boot of the image',
    part('any-linux', 'build', 'an ordinary user builds and boots the ISO on a Linux without apt'),
  ),
  needing(
    'firmware and boot media',
    part('release', 'cluster', "from a release's files to jobs, by stick and by network"),
  ),
  needing(
    'firmware and boot media',
    part('boot', 'boot', 'more firmware and media, unfit PCs, the KVM probe'),
    part('sticks', 'boot', 'sticks as Rufus and Ventoy make them'),
    part('media', 'boot', 'SD, NVMe and UAS, and damaged media'),
    part('smoke', 'boot', 'plumpos boot --smoke'),
  ),
  needing(
    'ACPI and devices',
    part('hardware', 'boot', "a laptop's battery and heat, a watchdog, the serial port and slow links"),
  ),
  needing(
    'a simulated radio',
    part('wifi', 'build', 'build --wifi, and a node that joins through a simulated access point'),
  ),
  needing(
    'firmware and boot media',
    part('netboot', 'boot', 'a USB NIC, a second network, an incomplete iPXE (needs root)'),
  ),
  needing('a screen and a keyboard', part('console', 'boot', "a node's screen and keys, plumpos boot")),
  needing(
    'its own clock, and a capture of all frames',
    part('wire', 'cluster', "the head's time, two clusters, no clear text"),
  ),
  needing(
    "the kernel's WireGuard and modules",
    part('head', 'cluster', 'join and leave, several NICs, the lifetime of a lab'),
  ),
  needing('a network boot', part('serve', 'cluster', 'serve, admit and the Slurm recipe')),
  needing(
    'AppArmor, Yama and suspend',
    part('desktop', 'cluster', 'a head with NetworkManager and ufw joins, serves, captures and suspends'),
  ),
  needing(
    'btrfs and a lossy link',
    part('bad-day', 'cluster', 'jobs migrate and resume over a link with loss and delay, from btrfs'),
  ),
  needing(
    'NFS, autofs and btrfs',
    part('homes', 'cluster', 'homes on NFS, autofs, FUSE and btrfs; a directory service'),
  ),
  needing(
    "the kernel's NFS server, for the old release",
    part('upgrade', 'cluster', 'a head of the release 1f9c6b28 is upgraded'),
  ),
  needing(
    "a Debian without the native lab's CRIU and settings",
    part('package', 'cluster', 'plumpos.deb: lintian, completion, and apt on a head with jobs (needs root)'),
    part('package-change', 'cluster', 'a head of the release 1f9c6b28 changes from its tarball to plumpos.deb'),
  ),
  needing('ACPI and reboots', part('power', 'cluster', 'off, reboot, wake and a bug report')),
  needing(
    'its own RAM',
    part('self-test', 'cluster', 'stress --hardware, with injected faults'),
    part('memory', 'cluster', 'a job that outgrows its node moves or is killed, and harms no other'),
  ),
  needing(
    'the lab that the page starts',
    part('getting-started', 'cluster', 'the commands of the getting-started page, as they are printed'),
  ),
  needing(
    'unlike CPUs',
    part('cpus', 'cluster', 'jobs are adapted to older CPUs'),
    part('cpu-guard', 'cluster', 'jobs are guarded on older CPUs and brought home'),
    part('cpu-levels', 'cluster', 'migration to kernels that have turned registers off'),
    part('cpu-programs', 'cluster', 'gcc, POV-Ray, NumPy, FFmpeg, Go and a JVM on older CPUs'),
  ),
  needing('cores with two threads', part('threads', 'cluster', 'jobs use every core before a second thread')),
  needing('Secure Boot', part('lockdown', 'cluster', 'migration between nodes with Secure Boot')),
  needing(
    'another kernel',
    part('debian-12-head', 'cluster', 'a Debian 12 head with Debian 13 nodes'),
    part('debian-12-nodes', 'cluster', 'a Debian 13 head with Debian 12 nodes'),
    part('real-room', 'cluster', 'unlike kernels and CPUs on a home network, and the hardware report'),
    part('new-kernel', 'cluster', "nodes with the kernel of Debian's backports"),
  ),
  needing('32-bit CPUs', part('i586', 'cluster', 'a Pentium and a Pentium III work in a 64-bit cluster')),
  needing('its own RAM', part('i586-ram', 'cluster', 'a 64-bit and a 32-bit node with the minimum RAM run jobs')),
  needing(
    '32-bit CPUs and ISA cards',
    part('i586-boot', 'boot', 'the 32-bit image with little RAM, ISA cards, USB and pxelinux'),
  ),
  needing(
    'CAP_SYS_RESOURCE and the kernel of Debian 12',
    part('mfs-moves', 'cluster', 'a job migrates with its files in /mfs'),
  ),
  needing(
    'its own /proc/schedstat',
    part('auto-groups', 'cluster', "R's workers spread by themselves, and a pool of Python's moves as a whole"),
    part('auto', 'cluster', 'ordinary processes spread by themselves', 'small-node'),
  ),
  needing(
    'input devices and a CPU controller',
    part('owner', 'cluster', "an owner's return, and the CPU limit for guests", 'small-node'),
  ),
  needing(
    'its own RAM and CPU',
    part('trouble', 'cluster', 'balancing with starvation, low memory and faults', 'small-node'),
  ),
  needing(
    'a disk that outlives a reboot',
    part('home-reboot', 'cluster', 'a checkpoint outlives a reboot of its home'),
  ),
  needing('root for an ordinary user', part('root-pc', 'build', 'an ordinary user runs tests that need root')),
].flat();

export const FULL_PARTS: readonly Part[] = [...NATIVE_PARTS, ...SLOW_PARTS, ...VIRTUAL_PARTS];
