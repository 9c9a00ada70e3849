// The rows of the tables in docs/limits.md: what can migrate, what cannot, and the test that proves each claim.
import { FILES, KINDS, type MigrationRow, PINNED, REASON_TEST } from './migration-files.ts';

/** One section of the page. */
export interface MigrationChapter {
  readonly title: string;
  readonly rows: readonly MigrationRow[];
}

const NAMED = 'each obstacle to migration is reported with the name and PID of its task';
const LACKS = 'each placement blocker names the member and what it lacks';

const TRIP = 'awk, perl, python3, Node.js, threads and a process tree migrate from home to n1, n2 and back';

const STREAM = 'a stream through a migrating job arrives whole, and deputy, shim and relay each use less than 1 MB';

const PROGRAMS: readonly MigrationRow[] = [
  {
    what: 'a CPU-bound process: awk, perl, python3',
    moves: 'yes',
    how: 'memory, registers and PID are preserved',
    openMosix: 'yes: awk was its own test',
    test: TRIP,
  },
  {
    what: 'threads',
    moves: 'yes',
    how: 'all threads move together',
    openMosix: 'no: programs that use pthreads',
    test: TRIP,
  },
  {
    what: 'Node.js',
    moves: 'yes',
    how: 'including its threads and timers',
    openMosix: 'no: threads (Java: only with green threads)',
    test: TRIP,
  },
  {
    what: 'a pipeline of processes: `shell \\| awk \\| sort`',
    moves: 'yes',
    how: 'the job moves as a whole',
    openMosix: 'each process separately',
    test: TRIP,
  },
  {
    what: 'a shell with its jobs: sessions, process groups, stopped and exited children',
    moves: 'yes',
    how: 'stopped processes stay stopped',
    openMosix: '',
    test: KINDS,
  },
  {
    what: 'a program that is being debugged (gdb, strace)',
    moves: 'no',
    how: '`ptrace: strace traces it`',
    openMosix: '',
    test: `${REASON_TEST} a debugger`,
  },
  {
    what: 'a nested user namespace (rootless containers, browsers)',
    moves: 'no',
    how: '`nested user namespace`',
    openMosix: '',
    test: `${REASON_TEST} a nested user namespace`,
  },
  {
    what: "root's programs",
    moves: 'no',
    how: "`root's programs stay at home`: no other member gets root access to home",
    openMosix: '',
    test: PINNED,
  },
  {
    what: 'a job started with `--nomig`, nomig, runhome or runon',
    moves: 'no',
    how: '`locked (--nomig, plumpos lock)`',
    openMosix: 'no: nomig, runhome, /proc/PID/lock',
    test: PINNED,
  },
];

const MEMORY: readonly MigrationRow[] = [
  {
    what: 'System V shared memory, semaphores, message queues',
    moves: 'yes',
    how: 'within one job; jobs cannot share them',
    openMosix: 'no: shared memory (a patch stayed alpha)',
    test: KINDS,
  },
  {
    what: 'POSIX shared memory and semaphores, shared mappings, futexes, memfd',
    moves: 'yes',
    how: 'within one job',
    openMosix: 'no: shared memory',
    test: KINDS,
  },
  {
    what: 'a POSIX message queue',
    moves: 'no',
    how: '`POSIX mqueue /name`',
    openMosix: '',
    test: `${REASON_TEST} a POSIX message queue`,
  },
  {
    what: 'huge pages (MAP_HUGETLB)',
    moves: 'no',
    how: '`huge pages`: members do not reserve any',
    openMosix: '',
    test: `${REASON_TEST} huge pages`,
  },
  { what: 'memfd_secret', moves: 'no', how: '`secret memory (memfd_secret)`', openMosix: '', test: NAMED },
  { what: 'userfaultfd', moves: 'no', how: '`userfaultfd`', openMosix: '', test: `${REASON_TEST} a userfaultfd` },
];

const OTHERS: readonly MigrationRow[] = [
  {
    what: 'pipes and FIFOs inside the job',
    moves: 'yes',
    how: 'no data is lost or repeated',
    openMosix: 'yes',
    test: KINDS,
  },
  {
    what: 'an unnamed pipe that is open in both directions',
    moves: 'no',
    how: 'a FIFO moves',
    openMosix: '',
    test: `${REASON_TEST} a two-way pipe`,
  },
  {
    what: 'stdin, stdout, stderr: pipes and files at home',
    moves: 'yes',
    how: 'no data is lost or repeated',
    openMosix: 'yes',
    test: STREAM,
  },
  {
    what: 'the terminal',
    moves: 'yes',
    how: 'including size, settings and job control',
    openMosix: '',
    test: 'an interactive shell on a node keeps working while it migrates',
  },
  {
    what: 'unix sockets inside the job',
    moves: 'yes',
    how: '',
    openMosix: 'the process moves, the socket stays',
    test: KINDS,
  },
  {
    what: 'a unix socket connected outside the job (X11, ssh-agent), which is possible only at home',
    moves: 'no',
    how: '`unix socket connected to PATH outside the job`',
    openMosix: 'the process moves, the socket stays',
    test: `${REASON_TEST} a unix socket connected outside the job`,
  },
  {
    what: 'external TCP connections, both incoming (`--publish`) and outgoing',
    moves: 'yes',
    how: 'the peer sees the address of home and notices only a pause; a reset prevents migration and checkpoints until the program has seen the error',
    openMosix: 'the process moves, and all its traffic goes through home',
    test: 'a server keeps its incoming and outgoing connections over ten migrations',
  },
  {
    what: 'TCP and UDP inside the job',
    moves: 'yes',
    how: 'an unread UDP error is lost',
    openMosix: 'the process moves, the socket stays',
    test: KINDS,
  },
  {
    what: 'MPTCP (Go servers: `GODEBUG=multipathtcp=0`), vsock, AF_ALG',
    moves: 'no',
    how: '`MPTCP socket`',
    openMosix: '',
    test: `${REASON_TEST} an MPTCP socket`,
  },
  {
    what: "`--net host`: home's own network",
    moves: 'no',
    how: '`--net host: it uses the network of home itself`',
    openMosix: '',
    test: PINNED,
  },
  {
    what: 'timers, eventfd, epoll, signalfd, timerfd',
    moves: 'yes',
    how: 'only the wall clock shows the pause; CPU clocks and the start time of a process restart',
    openMosix: '',
    test: KINDS,
  },
  {
    what: 'a thread that sleeps, waits or is blocked in a large write',
    moves: 'yes',
    how: 'the [call continues](internals/migration.md#interrupted-system-calls), except for `sendmmsg` and `recvmmsg`, during which the job stays',
    openMosix: '',
    test: 'sleeps, waits and large writes continue through a capture, migrations and a checkpoint',
  },
  {
    what: 'io_uring',
    moves: 'no',
    how: '`io_uring`; jobs get ENOSYS when they ask for one, so programs fall back to other calls',
    openMosix: '',
    test: `${REASON_TEST} an io_uring`,
  },
  { what: 'pidfd', moves: 'no', how: '`pidfd`', openMosix: '', test: `${REASON_TEST} a pidfd` },
  {
    what: 'performance counters, BPF, virtual machines',
    moves: 'no',
    how: '`perf_event`, `bpf-map`, `kvm-vm`',
    openMosix: 'VMware: no',
    test: `${REASON_TEST} a performance counter`,
  },
];

const MEMBERS: readonly MigrationRow[] = [
  {
    what: 'between members booted with Secure Boot (kernel lockdown)',
    moves: 'yes',
    how: '',
    openMosix: '',
    test: 'a job moves between nodes that were booted with Secure Boot, whose kernels are locked down',
  },
  {
    what: 'to an older CPU, or one with another XSAVE layout',
    moves: 'yes',
    how: 'it is adapted, and comes home from an instruction that its host lacks: see [cpus.md](cpus.md)',
    openMosix: '',
    test: 'Python moves to the oldest CPU, imports modules there, and prints what it prints at home',
  },
  {
    what: 'to a CPU without LZCNT or TZCNT, if the program may use them',
    moves: 'no',
    how: '`FILE contains LZCNT, and the CPU of n2 lacks abm`',
    openMosix: '',
    test: 'LZCNT keeps a job from a CPU without it, and gives the right result if it is loaded there',
  },
  {
    what: 'to a member without memory for the job and its images, or from one without memory for an image of its System V and /dev/shm data',
    moves: 'no',
    how: '`not enough memory on n2: …`',
    openMosix: '',
    test: LACKS,
  },
  {
    what: 'to or from a member whose CRIU is missing or does not work on its kernel',
    moves: 'no',
    how: '`n2 has CRIU 4.1.1, which does not work there: …`; each member [tests its CRIU](image.md#criu-and-the-kernel)',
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
