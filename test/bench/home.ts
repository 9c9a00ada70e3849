// `plumpos bench home`: compares the head's CPU time for a job at home that can move with that for one that stays.
import { ADD_LOOP_DEVICES } from '../helpers/lab/full-room.ts';
import { LabUnderTest, nativeOr } from '../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../helpers/lab/user-shell.ts';
import { parseBenchOptions } from './bench-options.ts';
import { compare, printHeader, RUNS_OPTION } from './comparison.ts';

const INSERT = `import random, sqlite3, sys
commits, database = int(sys.argv[1]), sqlite3.connect('out/db')
database.execute('create table t(a, b)')
if commits > 1: database.execute('create index i on t(a)')
for _ in range(commits):
    database.executemany('insert into t values(?, ?)', ((random.random(), 'x' * 40) for _ in range(100000 // commits)))
    database.commit()`;

const WORK = [
  { what: 'Start `true`', command: 'true' },
  { what: 'Compress 20 MB with gzip', command: "sh -c 'head -c 20M large | gzip -1 >out/z'" },
  { what: 'SQLite, 100,000 rows in one commit', command: 'python3 insert.py 1' },
  { what: 'SQLite, an index and 100 commits', command: 'python3 insert.py 100' },
  { what: 'sha256sum of 400 MB', before: 'cp large out', command: 'sha256sum out/large' },
  { what: 'Unpack 1,400 files', command: 'tar xf small.tar -C out' },
];

const values = await parseBenchOptions({
  name: 'home',
  summary: 'compare a job at home that can move with one that stays',
  options: { runs: RUNS_OPTION },
});

await using lab = new LabUnderTest();
await lab.up('1', '--head', ...nativeOr());
const sh = userShell(lab, 'project');
const disk = `${lab.isNative ? ADD_LOOP_DEVICES : 'modprobe loop'}
  truncate -s 2G /root/disk; mkfs.ext4 -q /root/disk; mkdir /srv/data; mount -o loop /root/disk /srv/data; chown alice: /srv/data`;
await lab.on('head', 'sh', '-ec', disk);
await sh(`cd /srv/data; ${scriptFile('insert.py', INSERT)}head -c 400M /dev/urandom >large
  mkdir small; head -c 14000K large | split -b 10K -a 3 - small/; tar cf small.tar small`);

printHeader();
for (const { what, before = ':', command } of WORK) {
  const cpuMs = async (options: string) => {
    const script = `set -e; cd /srv/data; rm -rf out; mkdir out; ${before}; sync -f .
      read _ began </sys/fs/cgroup/cpu.stat; plumpos run ${options} ${command} >/dev/null
      read _ ended </sys/fs/cgroup/cpu.stat; echo $((ended - began))`;
    return Number(await sh(script)) / 1000;
  };
  await compare(values.runs, {
    what: `${what}, can move against stays`,
    unit: 'ms of CPU',
    goal: '',
    ours: () => cpuMs('--home'),
    peer: () => cpuMs('--home --nomig'),
  });
}
