// Debian programs that compute a checkable result, and that hold what real programs hold while they do so.
export interface EverydayProgram {
  readonly name: string;
  /** One simple command. Its work grows with `$N`, and takes a few seconds for 1. */
  readonly command: string;
  readonly files?: Readonly<Record<string, string>>;
  /** Runs before the command, and may start helpers. */
  readonly before?: string;
  /** Succeeds once process `$pid` has what makes it hard to capture. */
  readonly isReady?: string;
  /** Runs just before the capture. */
  readonly meanwhile?: string;
  /** Adds to the output after the command has ended. */
  readonly after?: string;
}

export const EVERYDAY_PACKAGES =
  'r-base-core restic sqlite3 python3-joblib python3-numpy ruby gawk bc pari-gp lua5.4 xz-utils perl'.split(' ');
/** What the packages' install scripts would do. */
export const CONFIGURE_R = `cp /usr/lib/R/etc/Renviron.ucf /etc/R/Renviron
cd /usr/lib/x86_64-linux-gnu; ln -s blas/libblas.so.3 lapack/liblapack.so.3 .; ldconfig`;

const HAS_DELETED_FILE = 'ls -l /proc/$pid/fd | grep -q deleted';
const HAS_LOCK = 'grep -qs ^lock: /proc/$pid/fdinfo/*';
const HAS_SOCKET = 'ls -l /proc/$pid/fd | grep -q socket:';
const hasChildren = (count: number) => `[ $(cat /proc/$pid/task/*/children | wc -w) -ge ${count} ]`;

const PYTHON_WORK = `import hashlib, os
N = int(os.environ["N"])
def work(seed, rounds=100_000):
    digest = str(seed).encode()
    for _ in range(rounds):
        digest = hashlib.sha256(digest).digest()
    return digest.hex()
`;
const python = (code: string) => ({ command: 'python3 main.py', files: { 'main.py': PYTHON_WORK + code } });
const R_WORK = 'work <- function(k) { x <- k; for (i in 1:(N * 1.5e7)) x <- (x * 31 + i) %% 1000003; x }';
const R_START = `N <- as.numeric(Sys.getenv("N")); ${R_WORK}`;
const AWK_WORK = 'BEGIN { for (i = 0; i < ENVIRON["N"] * 3e7; i++) x = (x * 31 + i) % 1000003; print x }';
const PI = 'scale = 2600 + 400 * $N; 4 * a(1)';
/** Answers each line with its hash, and reports the end of the input. */
const SERVER = `import hashlib, socket
server = socket.create_server(("", 0))
with open("port", "w") as file: print(server.getsockname()[1], file=file)
with server.accept()[0].makefile("rwb", 0) as client:
    for line in client: client.write(hashlib.md5(line).hexdigest().encode() + b"\\n")
    client.write(b"end\\n")`;
const WITH_SERVER = 'python3 server.py & until [ -s port ]; do sleep 0.05; done';

export const EVERYDAY_PROGRAMS: readonly EverydayProgram[] = [
  {
    name: 'Python with a TemporaryFile',
    ...python(`import tempfile
with tempfile.TemporaryFile("w+") as file:
    for seed in range(60 * N): print(work(seed), file=file, flush=True)
    file.seek(0)
    print(file.read())`),
    isReady: HAS_DELETED_FILE,
  },
  {
    name: 'multiprocessing.Pool',
    ...python(`import multiprocessing
with multiprocessing.Pool(2) as pool: print(pool.map(work, range(80 * N), 1))`),
    isReady: hasChildren(2),
  },
  {
    name: 'ProcessPoolExecutor with spawned workers and a shared counter',
    ...python(`import concurrent.futures, multiprocessing
def keep(value): global counter; counter = value
def count(seed):
    with counter.get_lock(): counter.value += seed
    return work(seed)
if __name__ == "__main__":
    context = multiprocessing.get_context("spawn")
    counter = context.Value("q")
    with concurrent.futures.ProcessPoolExecutor(2, context, keep, (counter,)) as pool:
        for digest in pool.map(count, range(80 * N)): print(digest, flush=True)
    print(counter.value)`),
    isReady: '[ $(wc -l <out) -ge 4 ]',
  },
  {
    name: 'joblib with a large array',
    ...python(`import joblib, numpy
def part(seed, array): return work(seed + int(array[seed::7].sum()))
array = numpy.arange(500_000)
for digest in joblib.Parallel(2, return_as="generator")(joblib.delayed(part)(seed, array) for seed in range(80 * N)):
    print(digest, flush=True)`),
    isReady: '[ $(wc -l <out) -ge 4 ]',
    after: 'ls /dev/shm | grep -E "(-|_)$pid(-|_)" || true',
  },
  { name: 'Rscript -e', command: `Rscript -e '${R_START}; print(work(1))'`, isReady: HAS_DELETED_FILE },
  {
    name: 'Rscript -e with mclapply',
    command: `Rscript -e '${R_START}; print(unlist(parallel::mclapply(1:2, work, mc.cores = 2)))'`,
    isReady: `${HAS_DELETED_FILE} && ${hasChildren(2)}`,
  },
  {
    name: 'restic',
    before: `export RESTIC_PASSWORD=secret GOMAXPROCS=1; restic -q --no-cache -r repository init
mkfifo input; python3 -c 'import os, random, sys; random.seed(1)
for _ in range(400 * int(os.environ["N"])): sys.stdout.buffer.write(random.randbytes(2**16).hex().encode())' >input &`,
    command: 'restic -q --no-cache -r repository --compression max backup --stdin <input',
    isReady: HAS_DELETED_FILE,
    after: 'restic --no-cache -r repository dump latest stdin | sha256sum; rm -r repository',
  },
  {
    name: 'sqlite3 in a transaction',
    command: `sqlite3 data "CREATE TABLE t (k PRIMARY KEY, v); BEGIN EXCLUSIVE; WITH RECURSIVE n(i, x) AS (SELECT 1, 1
  UNION ALL SELECT i + 1, (x * 31 + i) % 1000003 FROM n WHERE i < $N * 12e6) INSERT INTO t SELECT i, x FROM n
  WHERE i % 500 = 0; COMMIT"`,
    isReady: HAS_LOCK,
    after: 'sqlite3 data "PRAGMA integrity_check; SELECT count(*), sum(v) FROM t"',
  },
  { name: 'awk under timeout', command: `timeout 600 gawk '${AWK_WORK}'`, isReady: hasChildren(1) },
  { name: 'awk under flock', command: `flock lock gawk '${AWK_WORK}'`, isReady: `${HAS_LOCK} && ${hasChildren(1)}` },
  {
    name: 'bc with the lock of its caller',
    before: `echo "${PI}" >program; exec 9>lock; flock 9`,
    command: 'bc -l program </dev/null',
    isReady: HAS_LOCK,
    after: 'flock -n lock echo free || echo held',
  },
  {
    name: 'bc after an upgrade has replaced it',
    before: `echo "${PI}" >program; cp /usr/bin/bc .`,
    command: './bc -l program </dev/null',
    meanwhile: 'cp /bin/false new; mv new bc',
  },
  {
    name: 'Lua after its library has been deleted',
    before: 'cp /usr/lib/x86_64-linux-gnu/libm.so.6 .; export LD_LIBRARY_PATH=$PWD',
    command: `lua5.4 -e "x = 0 for i = 1, $N * 6e7 do x = x + math.sin(i) end print(math.floor(x * 1e6))"`,
    meanwhile: 'rm libm.so.6',
  },
  {
    name: 'PARI/GP with a deleted input',
    command: 'gp -q -f <input',
    before: 'for k in $(seq $((N * 400))); do echo "sum(i = 1, 60000, i ^ 2 % ($k + 6))"; done >input',
    meanwhile: 'rm input',
  },
  {
    name: 'Perl with a TCP connection',
    files: {
      'server.py': SERVER,
      'main.pl': `use IO::Socket::INET; $s = IO::Socket::INET->new("localhost:" . int \`cat port\`) or die; $x = 0;
for $k (1 .. 500 * $ENV{N}) { $x = ($x * 31 + $_) % 1000003 for 1 .. 1e5; print $s "$x\\n"; print scalar <$s> }
shutdown $s, 1; print <$s>, $s->peerhost, "\\n"`,
    },
    before: WITH_SERVER,
    command: 'perl main.pl',
    isReady: HAS_SOCKET,
  },
  {
    name: "gawk with a TCP connection to home's LAN address",
    files: {
      'server.py': SERVER,
      'main.awk': `BEGIN { for (k = 0; k < ENVIRON["N"] * 300; k++) {
  for (i = 0; i < 1e5; i++) x = (x * 31 + i) % 1000003
  print x |& server; server |& getline answer; print answer } }`,
    },
    before: `${WITH_SERVER}; address=$(hostname -I | cut -d ' ' -f 1)`,
    command: 'gawk -v server=/inet/tcp/0/$address/$(cat port) -f main.awk',
    isReady: HAS_SOCKET,
  },
  {
    name: 'Ruby with a forked worker on a socket pair',
    files: {
      'main.rb': `require "socket"; ours, theirs = UNIXSocket.pair
fork { ours.close; theirs.each_line { |k| theirs.puts((1..300_000).inject(k.to_i) { |x, i| (x * 31 + i) % 1000003 }) } }
theirs.close; (200 * ENV["N"].to_i).times { |k| ours.puts k }; ours.close_write; puts ours.read; Process.wait`,
    },
    command: 'ruby main.rb',
    isReady: hasChildren(1),
  },
  {
    name: 'bash with a FIFO that limits its workers',
    files: {
      'main.sh': `mkfifo tokens; exec 7<>tokens; rm tokens; echo >&7; echo >&7
for k in 1 2 3 4; do
  read -u 7; (x=$k; for ((i = 0; i < N * 500000; i++)); do ((x = (x * 31 + i) % 1000003)); done; echo $x >part$k; echo >&7) &
done; wait; cat part*`,
    },
    command: 'bash main.sh',
    isReady: hasChildren(2),
  },
];
