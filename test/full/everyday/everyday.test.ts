// Everyday programs that a plain shell has started are captured while they compute, and moved twice.
import test from 'ava';
import {
  CONFIGURE_R,
  EVERYDAY_PACKAGES,
  EVERYDAY_PROGRAMS,
  type EverydayProgram,
} from '../../helpers/policy/everyday-programs.ts';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { leftOver } from '../../helpers/lab/left-over.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const NODES = ['n1', 'n2'];
const ENDED_EARLY = 'ended early';
const lab = new LabUnderTest();
/** Emulated PCs would take an hour. */
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;

test.before(async () => {
  if (!CAN_RUN_NATIVE) return;
  const [programs] = await Promise.all([packedPrograms(EVERYDAY_PACKAGES), upForJobs(lab, NODES, '--native')]);
  await installPrograms(lab, programs);
  await lab.on('head', 'sh', '-ec', CONFIGURE_R);
  await untilAllCanMigrate(lab);
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** Prints what `during` prints, the program's exit status, and its output. */
async function run(program: EverydayProgram, directory: string, size: number, during: string): Promise<string> {
  const { command, files = {}, before = '', isReady = 'true', meanwhile = '', after = '' } = program;
  const script = `export N=${size} PYTHONPYCACHEPREFIX=/tmp/python-cache
${before}
: >out; ${command} >out 2>err & pid=$!
ticks() { awk '{ sum += $14 + $15 } END { print sum + 0 }' /proc/$pid/stat $(sed 's|[0-9][0-9]*|/proc/&/stat|g' /proc/$pid/task/*/children); }
until ! kill -0 $pid || { ${isReady} && [ $(ticks) -ge 30 ]; }; do sleep 0.02; done 2>/dev/null
${meanwhile}
${during}
wait $pid; echo status $?; cat err out
${after}`;
  const all = Object.entries({ ...files, script }).map(([name, text]) => scriptFile(name, text));
  return await userShell(lab, directory)(`${all.join('')}bash script 2>&1`);
}

const MOVE_TWICE = `for node in ${NODES.join(' ')}; do
  plumpos migrate $pid $node >moved 2>&1 && continue
  sleep 0.5; kill -0 $pid 2>/dev/null || echo ${ENDED_EARLY}; cat moved; break
done`;

for (const [index, program] of EVERYDAY_PROGRAMS.entries())
  nativeTest(`${program.name} gives the same output after a capture and two migrations`, async (t) => {
    // The work is doubled for as long as this machine finishes it before the second migration.
    for (let size = 1; ; size *= 2) {
      const directory = `everyday/${index}-${size}`;
      const [moved, unmoved] = await Promise.all([
        run(program, `${directory}-moved`, size, MOVE_TWICE),
        run(program, `${directory}-unmoved`, size, ''),
      ]);
      if (moved.startsWith(ENDED_EARLY) && moved.endsWith(unmoved) && size < 8) continue;
      t.regex(unmoved, /^status 0\n./);
      t.is(moved, unmoved);
      return;
    }
  });

for (const [name, command, reason] of [
  ['xz', 'xz -1 </dev/urandom', /no_new_privs/],
  ['Node.js', "/usr/lib/plumpos/bin/node -e 'for (;;);'", /io_uring/],
] as const)
  nativeTest(`${name} stays, and migrates under plumpos run as ps --why advises`, async (t) => {
    const script = `${command} >/dev/null & pid=$!
until plumpos ps --all --why | grep "^$pid .*cantmove" >/dev/null; do sleep 0.1; done
plumpos ps --all --why | grep "^$pid "; kill $pid
plumpos run --on n1,n2 ${command} >/dev/null & pid=$!
until plumpos ps | grep -q "^$pid .* running"; do sleep 0.1; done; sleep 1
plumpos migrate $pid best 2>&1 >/dev/null && echo migrated; kill $pid; wait`;
    const output = await userShell(lab, 'everyday')(script);
    t.regex(output, reason);
    t.regex(output, /it can migrate if you start it with 'plumpos run'.*\nmigrated$/);
  });

nativeTest('no job leaves anything behind on any member', async (t) => {
  t.deepEqual(await leftOver(lab, { home: 'head', nodes: NODES }), []);
});
