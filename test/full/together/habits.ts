// What ordinary programs do to keep apart from, or to work with, copies of themselves that run at the same time.

export interface Habit {
  readonly name: string;
  /** The text of the executable file `job`. */
  readonly job?: string;
  /** Runs once before the sweep. */
  readonly before?: string;
  /** The sweep's shell command. The default is the manual's form, `./job {} >out.{}`. */
  readonly command?: string;
  /** Prints the result of the sweep. The default is `cat out.*`. */
  readonly result?: string;
}

const sh = (text: string) => `#!/bin/sh -e\n${text}`;
const python = (text: string) => `#!/usr/bin/python3\nimport os, sys, time\nn = int(sys.argv[1])\n${text}`;

/** Keeps an intermediate result under this name for a second. */
const scratch = (name: string) => sh(`t=${name}; seq $1 >$t; sleep 1; paste -sd+ $t; rm -f $t`);
const pythonScratch = (name: string) =>
  `def work():\n  t = ${name}\n  open(t, 'w').write(str(n)); time.sleep(1); print(open(t).read())\n`;
const DISTINCT = 'sort -u out.* | wc -l';
const ADD = 'n=$(cat count); sleep 0.2; echo $((n + 1)) >count';
const COUNTER = { before: 'echo 0 >count', command: './job {}', result: 'cat count' };
const underLock = (take: string, release: string) =>
  sh(`until ${take} 2>/dev/null; do sleep 0.05; done; ${ADD}; ${release}`);

export const SCRATCH_BY_PID = scratch('/tmp/sum.$$');

const NAMES: readonly Habit[] = [
  { name: 'a file named by PID, behind a redirection', job: SCRATCH_BY_PID },
  { name: 'a file named by PID, in a pipe', job: scratch('sum.$$'), command: './job {} | tr + - >out.{}' },
  { name: 'a file named by PID, under timeout', job: SCRATCH_BY_PID, command: 'timeout 60 ./job {} >out.{}' },
  {
    name: "a file named by the parent's PID, under a wrapper script",
    job: scratch('/tmp/sum.$PPID'),
    before: `printf '%s\\n' './job $1' 'echo done' >wrapper`,
    command: 'sh wrapper {} >out.{}',
  },
  { name: 'a file named by time, PID and host name, as in a maildir', job: scratch('$(date +%s).$$.$(hostname)') },
  { name: 'a file named by the time in nanoseconds', job: scratch('sum.$(date +%s%N)') },
  { name: 'a file named by device and inode', job: scratch('sum.$(stat -c %d.%i out.$1)') },
  { name: 'a file from mktemp', job: scratch('$(mktemp)') },
  {
    name: 'a file named by thread ID',
    job: python(
      `import threading\n${pythonScratch("f'/tmp/t{threading.get_native_id()}'")}threading.Thread(target=work).start()`,
    ),
    command: 'exec ./job {} >out.{}',
  },
  {
    name: 'a file named by a port that the kernel has chosen',
    job: python(
      `import socket\ns = socket.create_server(('127.0.0.1', 0))\n${pythonScratch("f'port{s.getsockname()[1]}'")}work()`,
    ),
  },
  {
    name: 'a FIFO named by PID',
    job: sh('mkfifo /tmp/$$.fifo; (sleep 1; echo $1) >/tmp/$$.fifo & cat /tmp/$$.fifo; rm /tmp/$$.fifo'),
  },
];

const perlSeed = (seed: string) => ({
  job: `#!/usr/bin/perl -l\nsrand(${seed}); print rand; sleep 1`,
  result: DISTINCT,
});
/** On one PC, a second that passes can cancel the difference between two PIDs, so all jobs take the same time. */
const TIME = '(stat $0)[9]';

const SEEDS: readonly Habit[] = [
  { name: 'a seed from time plus PID', ...perlSeed(`${TIME} + $$`) },
  { name: 'a seed from time xor the low 15 bits of the PID', ...perlSeed(`${TIME} ^ ($$ & 0x7fff)`) },
  { name: "bash's RANDOM", job: '#!/bin/bash\necho $RANDOM $RANDOM $RANDOM; sleep 1', result: DISTINCT },
  {
    name: 'a UUID from time and MAC address',
    job: python('import uuid; print(uuid.uuid1()); time.sleep(1)'),
    result: DISTINCT,
  },
];

const LOCKS: readonly Habit[] = [
  { name: 'a lock by mkdir', job: underLock('mkdir lock', 'rmdir lock'), ...COUNTER },
  { name: 'a lock by ln -s', job: underLock('ln -s $$ lock', 'rm lock'), ...COUNTER },
  {
    name: 'a lock by ln that trusts the link count, as open(2) advises for NFS',
    job: underLock('{ own=$(hostname).$$; touch $own; ln $own lock || [ $(stat -c %h $own) = 2 ]; }', 'rm lock $own'),
    ...COUNTER,
    command: './job {} >out.{}',
  },
  { name: 'a lock by O_EXCL', job: underLock('(set -C; echo >lock)', 'rm lock'), ...COUNTER },
  { name: 'a lock by dotlockfile', job: underLock('dotlockfile -r 0 lock', 'dotlockfile -u lock'), ...COUNTER },
  { name: 'a flock on a file', job: sh(`exec 9>lock; flock 9; ${ADD}`), ...COUNTER },
  {
    name: 'an fcntl lock',
    job: python(`f = open('lock', 'w'); os.lockf(f.fileno(), os.F_LOCK, 0); os.system('${ADD}')`),
    ...COUNTER,
  },
  {
    name: 'work that is claimed by a rename',
    job: sh('sleep 1; for f in todo/*; do if mv $f mine.$$ 2>/dev/null; then sleep 0.1; cat mine.$$; fi; done'),
    before: 'mkdir todo; for i in $(seq 40); do echo $i >todo/$i; done',
    result: 'sort -n out.*',
  },
];

const SHARED_FILES: readonly Habit[] = [
  {
    name: 'lines appended to one file',
    job: sh('for i in $(seq 20); do echo $1 $i; sleep 0.05; done'),
    command: './job {} >>all',
    result: 'sort all',
  },
  {
    name: 'rows written into one file',
    command: 'sleep 1; echo row{} | dd of=all bs=5 seek={} conv=notrunc status=none',
    result: 'od -c all',
  },
  {
    name: 'rows of one mapped file',
    job: python(
      `import mmap\nrows = mmap.mmap(os.open('all', os.O_RDWR), 0)\nfor k in range(10): rows[10 * n + k] = n; time.sleep(0.1)`,
    ),
    before: 'truncate -s 100 all',
    result: 'od -b all',
  },
  {
    name: 'rows of one SQLite database',
    job: python(
      `import sqlite3; time.sleep(1)\nsqlite3.connect('r.db', 60).executescript(f'create table if not exists r(n); insert into r values({n})')`,
    ),
    result: `python3 -m sqlite3 r.db 'select n from r order by n'`,
  },
  {
    name: 'a shared __pycache__',
    job: python('import squares; print(squares.table[n]); time.sleep(1)'),
    before: `python3 -c 'print("table =", [i * i for i in range(20000)])' >squares.py`,
    result: 'cat out.*; ls __pycache__; ./job 9',
  },
  {
    name: 'a shared ccache',
    job: sh('CCACHE_DIR=$PWD/cache ccache gcc -DN=$(($1 % 3)) -c n.c -o n$1.o; gcc -o n$1 n$1.o; ./n$1'),
    before: `printf '%s\\n' '#include <stdio.h>' 'int main() { printf("%d ", N); }' >n.c`,
  },
];

/** Writes a random genome for each job, and reads from the first of them. */
const GENOMES = `python3 - <<'END'
import gzip, random
random.seed(1)
genomes = [''.join(random.choices('ACGT', k=60000)) for _ in range(9)]
open('reference.fa', 'w').write(f'>reference\\n{genomes[0]}\\n')
for n, genome in enumerate(genomes):
    with gzip.open(f'genome{n}.gz', 'wt') as file:
        print(f'>genome{n}', *(genome[at:at + 60] for at in range(0, 60000, 60)), sep='\\n', file=file)
    with gzip.open(f'reads{n}.gz', 'wt') as file:
        for at in random.sample(range(59000), 3000): file.write(f'@{n}.{at}\\n{genomes[0][at:at + 80]}\\n+\\n{"I" * 80}\\n')
END`;

const PROGRAMS: readonly Habit[] = [
  {
    name: 'Java',
    command: `/usr/lib/jvm/java-21-openjdk-amd64/bin/java -Xmx48m -jar /usr/share/java/js.jar job {} >out.{}`,
    job: 'java.lang.Thread.sleep(1000); print(arguments[0] * 7)',
  },
  {
    name: 'Prodigal',
    before: GENOMES,
    command: 'zcat genome{}.gz | prodigal -q >out.{}',
    result: 'grep -q CDS out.1 && cksum out.*',
  },
  {
    name: 'hisat2',
    before: `${GENOMES}\nhisat2-build -q reference.fa index`,
    command: 'hisat2 --quiet --no-hd -x index -U reads{}.gz | cut -f 1-4 >out.{}',
    result: 'grep -q reference out.1 && cksum out.*',
  },
];

export const HABITS = [...NAMES, ...SEEDS, ...LOCKS, ...SHARED_FILES, ...PROGRAMS];
export const HABIT_PACKAGES = [
  'ccache',
  'hisat2',
  'liblockfile-bin',
  'librhino-java',
  'openjdk-21-jre-headless',
  'prodigal',
];
