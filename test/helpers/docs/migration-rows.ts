// The rows of the tables in docs/reference/what-can-migrate.md: what can migrate, what cannot, and the test that proves each
// claim.
import { FILES, KINDS, type MigrationRow, PINNED, REASON_TEST } from './migration-files.ts';

/** One section of the page. */
export interface MigrationChapter {
  readonly title: string;
  readonly rows: readonly MigrationRow[];
}

const LACKS = 'each placement blocker names the member and what it lacks';

const TRIP = 'awk, perl, python3, Node.js, threads and a process tree migrate from home to n1, n2 and back';

const STREAM = 'a stream through a migrating job arrives whole, and deputy, shim and relay each use less than 1 MB';

const PROGRAMS: readonly MigrationRow[] = [
  {
    what: 'a CPU-bound process: awk, perl, python3',
    how: 'memory, registers and PID are preserved',
    openMosix: 'yes: awk was its own test',
    test: TRIP,
  },
  {
    what: 'threads',
    how: 'all threads move together',
    openMosix: 'no: programs that use pthreads',
    test: TRIP,
  },
  {
    what: 'Node.js',
    how: 'including its threads and timers',
    openMosix: 'no: threads (Java: only with green threads)',
    test: TRIP,
  },
  {
    what: 'a pipeline of processes: `shell \\| awk \\| sort`',
    how: 'the job moves as a whole',
    openMosix: 'each process separately',
    test: TRIP,
  },
  {
    what: 'a shell with its jobs: sessions, process groups, stopped and exited children',
    how: 'stopped processes stay stopped',
    openMosix: '',
    test: KINDS,
  },
  {
    what: 'a program that is being debugged (gdb, strace)',
    obstacle: 'traced',
    how: '',
    openMosix: '',
    test: `${REASON_TEST} a debugger`,
  },
  {
    what: 'a nested user namespace (rootless containers, browsers)',
    obstacle: 'user-namespace',
    how: '',
    openMosix: '',
    test: `${REASON_TEST} a nested user namespace`,
  },
  {
    what: 'a program that AppArmor or SELinux confines',
    obstacle: 'security-module',
    how: '',
    openMosix: '',
    test: 'a program whose AppArmor profile forbids nothing moves, and a confined one says why it stays',
  },
  {
    what: "root's programs",
    obstacle: 'root',
    how: 'no other member gets root access to home',
    openMosix: '',
    test: PINNED,
  },
  {
    what: 'a job started with `--nomig`, nomig, runhome or runon',
    obstacle: 'locked',
    how: '',
    openMosix: 'no: nomig, runhome, /proc/PID/lock',
    test: PINNED,
  },
];

const MEMORY: readonly MigrationRow[] = [
  {
    what: 'System V shared memory, semaphores, message queues',
    how: 'within one job; jobs cannot share them',
    openMosix: 'no: shared memory (a patch stayed alpha)',
    test: KINDS,
  },
  {
    what: 'POSIX shared memory and semaphores, shared mappings, futexes, memfd',
    how: 'within one job',
    openMosix: 'no: shared memory',
    test: KINDS,
  },
  {
    what: 'huge pages (MAP_HUGETLB)',
    obstacle: 'huge-pages',
    how: 'members do not reserve any',
    openMosix: '',
    test: `${REASON_TEST} huge pages`,
  },
  { what: 'userfaultfd', obstacle: 'kernel-object', how: '', openMosix: '', test: `${REASON_TEST} a userfaultfd` },
];

const OTHERS: readonly MigrationRow[] = [
  {
    what: 'pipes and FIFOs inside the job',
    how: 'no data is lost or repeated',
    openMosix: 'yes',
    test: KINDS,
  },
  {
    what: 'stdin, stdout, stderr: pipes and files at home',
    how: 'no data is lost or repeated',
    openMosix: 'yes',
    test: STREAM,
  },
  {
    what: 'the terminal',
    how: 'including size, settings and job control',
    openMosix: '',
    test: 'an interactive shell on a node keeps working while it migrates',
  },
  {
    what: 'unix sockets inside the job',
    how: '',
    openMosix: 'the process moves, the socket stays',
    test: KINDS,
  },
  {
    what: 'a unix socket connected outside the job (X11, ssh-agent), which is possible only at home',
    obstacle: 'outside-socket',
    how: '',
    openMosix: 'the process moves, the socket stays',
    test: `${REASON_TEST} a unix socket connected outside the job`,
  },
  {
    what: 'external TCP connections, both incoming (`--publish`) and outgoing',
    how: 'the peer sees the address of home and notices only a pause; a reset prevents migration and checkpoints until the program has seen the error',
    openMosix: 'the process moves, and all its traffic goes through home',
    test: 'a server keeps its incoming and outgoing connections over ten migrations',
  },
  {
    what: 'TCP and UDP inside the job',
    how: 'an unread UDP error is lost',
    openMosix: 'the process moves, the socket stays',
    test: KINDS,
  },
  {
    what: 'MPTCP, vsock, AF_ALG',
    obstacle: 'socket-protocol',
    how: '',
    openMosix: '',
    test: 'a job with an MPTCP socket does not migrate, and says why',
  },
  {
    what: "`--net host`: home's own network",
    obstacle: 'host-network',
    how: '',
    openMosix: '',
    test: PINNED,
  },
  {
    what: 'timers, eventfd, epoll, signalfd, timerfd',
    how: 'only the wall clock shows the pause; CPU clocks and the start time of a process restart',
    openMosix: '',
    test: KINDS,
  },
  {
    what: 'a thread that sleeps, waits or is blocked in a large write',
    how: 'the [call continues](../internals/migration.md#interrupted-system-calls), except for `sendmmsg` and `recvmmsg`, during which the job stays',
    openMosix: '',
    test: 'sleeps, waits and large writes continue through a capture, migrations and a checkpoint',
  },
  {
    what: 'io_uring',
    obstacle: 'kernel-object',
    how: 'jobs get ENOSYS when they ask for one, so programs fall back to other calls',
    openMosix: '',
    test: `${REASON_TEST} an io_uring`,
  },
  {
    what: 'a Go program while its child runs, with `--suite bookworm`',
    obstacle: 'old-criu-pidfd',
    how: '',
    openMosix: '',
    test: `${REASON_TEST} a pidfd under an old CRIU`,
  },
  {
    what: 'performance counters, BPF, virtual machines',
    obstacle: 'kernel-object',
    how: 'the reason is `perf_event`, `bpf-map` or `kvm-vm`',
    openMosix: 'VMware: no',
    test: `${REASON_TEST} a performance counter`,
  },
];

const MEMBERS: readonly MigrationRow[] = [
  {
    what: 'between members booted with Secure Boot (kernel lockdown)',
    how: '',
    openMosix: '',
    test: 'a job moves between nodes that were booted with Secure Boot, whose kernels are locked down',
  },
  {
    what: 'to an older CPU, or one with another XSAVE layout',
    how: 'it is adapted, and comes home from an instruction that its host lacks: see [cpus.md](cpus.md)',
    openMosix: '',
    test: 'Python moves to the oldest CPU, imports modules there, and prints what it prints at home',
  },
  {
    what: 'to a CPU without LZCNT or TZCNT, if the program may use them',
    obstacle: 'cpu-code',
    how: '',
    openMosix: '',
    test: 'LZCNT keeps a job from a CPU without it, and gives the right result if it is loaded there',
  },
  {
    what: 'to a member without memory for the job and its images',
    obstacle: 'memory',
    how: '',
    openMosix: '',
    test: LACKS,
  },
  {
    what: 'from a member without memory for an image of its System V and /dev/shm data',
    obstacle: 'source-memory',
    how: '',
    openMosix: '',
    test: 'a dump is refused in advance if the source lacks memory for the images',
  },
  {
    what: 'to or from a member whose CRIU is missing or does not work on its kernel',
    obstacle: 'no-criu',
    how: 'each member [tests its CRIU](image.md#criu-and-the-kernel)',
    openMosix: 'the same kernel version on every machine',
    test: 'a failure is reported once with its cause, is not stored, and ends when a later test passes',
  },
];

export const MIGRATION: readonly MigrationChapter[] = [
  { title: 'Programs', rows: PROGRAMS },
  { title: 'Memory', rows: MEMORY },
  { title: 'Files', rows: FILES },
  { title: 'IPC, network and timers', rows: OTHERS },
  { title: 'Members', rows: MEMBERS },
];
