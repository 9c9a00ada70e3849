// Tests the rules by which a capture judges names and timers.
import test from 'ava';
import { type CopiedFile, copyObstacle, needsCopy } from '#runtime/policy/capture/core/copied-files.ts';
import { isPrivateName } from '#runtime/common/guesses/file-names.ts';
import { isScriptOfR } from '#runtime/common/guesses/r-scripts.ts';
import { parseTimers } from '#runtime/policy/capture/core/timers.ts';

test('an entry of /dev/shm moves to the job only if no other program can be meant to open it', (t) => {
  const names = [
    'sem.loky-42-ab',
    'joblib_memmapping_folder_42_f0',
    'sem.mp-x1',
    'sem.loky-421-ab',
    'result.42',
    'sem.lock',
  ];
  t.deepEqual(
    names.filter((name) => isPrivateName(name, [41, 42])),
    names.slice(0, 3),
  );
});

test("deleted files and shared memory are copied, but not the kernel's own objects", (t) => {
  const copied = ['/tmp/x (deleted)', '/dev/zero (deleted)', '/memfd:a (deleted)', '/dev/shm/a', '[anon_shmem:a]'];
  const others = ['/tmp/x', '/queue (deleted)', '/SYSV00000000 (deleted)', '/proc/7/stat (deleted)', '/dev/zero'];
  t.deepEqual([...others, ...copied].filter(needsCopy), copied);
});

test('a deleted file with holes keeps its process at home, unless it is a temporary file of SQLite', (t) => {
  const sparse = {
    isOwn: true,
    mode: 0o600,
    links: 0,
    size: 65_536,
    bytes: 4096,
    descriptors: [{ flags: 2 }],
    mappings: [],
  };
  const reasonFor = (name: string) => copyObstacle({ ...sparse, name } as unknown as CopiedFile, undefined)?.text;
  t.regex(reasonFor('/var/tmp/image (deleted)') ?? '', /has holes/);
  t.is(reasonFor('/var/tmp/etilqs_4f2a (deleted)'), undefined);
});

test("only a session's own script counts as unused by its workers", (t) => {
  const isScript = (file: string, ...argv: string[]) => isScriptOfR(file, { pid: 255, argv: ['R', ...argv] });
  t.true(isScript('/tmp/Rscriptff.Ab3dEf (deleted)', '-e', '1'));
  t.true(isScript('/home/a/my sums.R', '--file=my~+~sums.R'));
  t.true(isScript('/home/a/sums.R', '-f', './sums.R'));
  t.false(isScript('/tmp/Rscriptfe.Ab3dEf (deleted)', '-e', '1'));
  t.false(isScript('/home/a/data.csv', '--file=sums.R', '--args', 'data.csv'));
});

test('timers are listed in the order of their numbers, with their receivers', (t) => {
  const text = `ID: 3\nsignal: 32/00007f00000000ff\nnotify: signal/tid.71\nClockID: -6
ID: 0\nsignal: 0/0000000000000000\nnotify: none/pid.70\nClockID: 1\n`;
  t.deepEqual(parseTimers(text), [
    { id: 0, clock: 1, notify: 1, signal: 0, tid: 70, value: 0n },
    { id: 3, clock: -6, notify: 4, signal: 32, tid: 71, value: 0x7f00_0000_00ffn },
  ]);
});
