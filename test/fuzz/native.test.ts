// Runs the parsers of the C programs under libFuzzer, ASan and UBSan. Without a seed, it replays the fixed corpus.
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { compileC } from '../helpers/system/compile-c.ts';
import { startFuzz } from '../helpers/common/fuzz.ts';
import { GUARD_CORPUS } from '../helpers/jobs/guard-corpus.ts';
import { CORPUS, MFS_CORPUS, SRUN_CORPUS } from '../helpers/system/native-corpus.ts';
import { PREPROCESSOR_FLAGS } from '#builder/steps/programs/c-programs.ts';

const SECONDS_PER_TARGET = 5;
const SOURCES = [
  'test/fixtures/fuzz/*.c',
  'node-runtime/system/native/*.c',
  'node-runtime/jobs/homefs/**/!(main).c',
  'node-runtime/system/native/undo/*.c',
  'node-runtime/jobs/job/native/relay/!(main).c',
  'node-runtime/policy/submissions/native/log-gate/!(main).c',
  'node-runtime/jobs/host/native/shim/{spec,helpers/tasks,helpers/inject}.c',
  'node-runtime/jobs/home/native/plumpos/**/!(main).c',
];
/** The /mfs client needs a program of its own, because many of its symbols are also those of homefs. */
const MFS_SOURCES = [
  'test/fixtures/fuzz/{main,mfs/*}.c',
  'node-runtime/system/native/{clock,io,records,text}.c',
  'node-runtime/jobs/mfs/native/mfs/!(main).c',
];
const GUARD_SOURCES = [
  'test/fixtures/fuzz/{main,guard/*}.c',
  'node-runtime/system/native/{,tracing/}*.c',
  'node-runtime/jobs/host/native/guard/!(main|mirror).c',
];
const SRUN_SOURCES = [
  'test/fixtures/fuzz/{main,child,srun/*}.c',
  'node-runtime/system/native/{io,records,text}.c',
  'node-runtime/tools/commands/slurm/native/srun/{options,option-table,report,task-files,variables,mpi/pmi,mpi/world}.c',
];
const root = path.resolve(import.meta.dirname, '../..');
const directory = mkdtempSync('/dev/shm/plumpos-fuzz-');
const [mainProgram, mfsProgram] = [path.join(directory, 'fuzz'), path.join(directory, 'fuzz-mfs')];
const guardProgram = path.join(directory, 'fuzz-guard');
const srunProgram = path.join(directory, 'fuzz-srun');
const explores = process.env['PLUMPOS_SEED'] !== undefined;

test.before(async () => {
  const flags = ['-Wall', '-Wextra', '-Werror', ...PREPROCESSOR_FLAGS, '-URUN_DIR'];
  // Each target runs in a subdirectory. A relative path keeps the objects the same from run to run.
  flags.push('-DRUN_DIR=".."', '-DRELAY_DIR=".."');
  const options = { cwd: root, flags, sanitize: true, fuzz: true };
  const linkFlags = ['--wrap=peer_socket', '--wrap=fanotify_mark'];
  await compileC(mainProgram, globSync(SOURCES, { cwd: root }), { ...options, linkFlags });
  const mfsFlags = [...flags, '-Dwritev=fake_kernel_writev'];
  await compileC(mfsProgram, globSync(MFS_SOURCES, { cwd: root }), { ...options, flags: mfsFlags });
  await compileC(guardProgram, globSync(GUARD_SOURCES, { cwd: root }), options);
  const srunFlags = [...flags, '-Dopen=fake_open', '-Dmkdir=fake_mkdir'];
  await compileC(srunProgram, globSync(SRUN_SOURCES, { cwd: root }), { ...options, flags: srunFlags });
});
test.after.always(() => rmSync(directory, { recursive: true }));

function programOf(target: string): string {
  if (target in SRUN_CORPUS) return srunProgram;
  return target in MFS_CORPUS ? mfsProgram : target in GUARD_CORPUS ? guardProgram : mainProgram;
}

for (const [target, inputs] of Object.entries({ ...CORPUS, ...MFS_CORPUS, ...GUARD_CORPUS, ...SRUN_CORPUS }))
  test.serial(`no input crashes the C parser '${target}'`, async (t) => {
    const [corpus, cwd] = [path.join(directory, `${target}-corpus`), path.join(directory, `${target}-empty`)];
    for (const each of [corpus, cwd]) mkdirSync(each);
    for (const [index, input] of inputs.entries()) writeFileSync(path.join(corpus, `${index}`), input, 'latin1');
    const program = programOf(target);
    const { seed } = startFuzz();
    const limit = explores ? `-max_total_time=${SECONDS_PER_TARGET}` : '-runs=0';
    const args = [limit, `-seed=${seed}`, '-max_len=4096', '-close_fd_mask=2', '-print_final_stats=1', corpus];
    const env = { FUZZ_TARGET: target, ASAN_OPTIONS: 'detect_leaks=0', UBSAN_OPTIONS: 'log_path=stdout' };
    const { exitCode, stdout, stderr } = await execa(program, args, { cwd, env, reject: false, stdin: 'ignore' });
    t.log(`PLUMPOS_SEED=${seed}: ${/executed_units: *(\d+)/.exec(stderr)?.[1]} inputs, ${stdout}`);
    t.is(exitCode, 0, `${stdout}${stderr.slice(-4000)}`);
    t.regex(stdout, /^accepted [1-9]/m);
  });
