import { spawn } from 'node:child_process';
import path from 'node:path';
import test from 'ava';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import type { Rates, SpeedView } from '#runtime/common/model/cpu/speed.ts';
import { calibrate } from '#runtime/policy/balance/linux/calibrate.ts';
import { readCpus } from '#runtime/system/linux/cpu-topology.ts';
import { runCommand } from '#runtime/system/linux/process/run-command.ts';
import { HomeRig } from '../../helpers/jobs/home-room.ts';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

// The setup is in a hook, so that a run that matches only tests of other files does not wait for it.
let room: HomeRig;
let program: string;
test.before(async () => {
  program = path.join(await nativePrograms(), 'calibrate');
  room = await HomeRig.open();
});
test.after.always(() => room[Symbol.asyncDispose]());

/** Rates within this factor count as equal. Another process on the same hardware core can cost a third. */
const SAME = 1.6;
const cpu = readCpus().at(-1)?.cpu ?? 0;

async function rates(): Promise<Rates> {
  const [core] = await calibrate([[cpu]], (_file, args) => runCommand(program, args));
  if (core === undefined) throw new Error('no core was measured');
  return core.alone;
}

const ratio = (a: number, b: number) => Math.max(a / b, b / a);
const isSame = (a: Rates, b: Rates) => ratio(a.integer, b.integer) < SAME && ratio(a.float, b.float) < SAME;

/** Measures one CPU twice: alone, and while two busy loops compete for it. */
async function aloneAndBusy(): Promise<[Rates, Rates]> {
  const alone = await rates();
  const loop = ['taskset', '-c', `${cpu}`, 'nice', '-n', '10', 'sh', '-c', 'while :; do :; done'];
  const [file, ...args] = endsWithUs(loop, 'KILL');
  const others = [1, 2].map(() => spawn(file, args, { stdio: 'ignore' }));
  const busy = await rates();
  for (const item of others) item.kill('SIGKILL');
  return [alone, busy];
}

test.serial('the measured speed of a CPU is repeatable and does not depend on competing processes', async (t) => {
  let [alone, busy] = await aloneAndBusy();
  // The test machine may be a VM whose host was briefly busy.
  for (let tries = 0; tries < 3 && !isSame(alone, busy); tries++) [alone, busy] = await aloneAndBusy();
  t.log(`integer ${alone.integer}, busy ${busy.integer}; floating point ${alone.float}, busy ${busy.float}`);
  t.true(isSame(alone, busy));
});

test.serial('SMT siblings are also measured together, and an invalid CPU list is rejected', async (t) => {
  const cpus = readCpus()
    .map((item) => item.cpu)
    .slice(0, 2);
  const [core] = await calibrate([cpus], (_file, args) => runCommand(program, args));
  t.is(core?.shared === undefined, cpus.length === 1);
  t.true((core?.shared?.integer ?? 1) > 0);
  for (const args of [['1000'], ['0,'], ['x'], ['-1'], ['0;1'], []])
    await t.throwsAsync(runCommand(program, args), { code: 'PLUMP_TOOL' }, args.join(' '));
});

test.serial('a speed set with setspeed is reported, survives an agent restart, and applies until tune', async (t) => {
  const run = async (command: string, uid = 0) => {
    const { status, stdout, stderr } = await room.sh(command, { uid });
    return [status, `${stdout}${stderr}`];
  };
  t.deepEqual(await run('plumpos ctl getspeed', 1234), [0, '10000\n']);
  t.is((await run('plumpos ctl setspeed 5000', 1234))[0], 1);
  t.deepEqual(await run('plumpos mosctl setspeed 5000'), [0, '']);
  for (const value of ['0', '65536', 'fast', ''])
    t.regex(
      (await run(`plumpos ctl setspeed ${value}`)).join(' '),
      /^2 plumpos: plumpos ctl setspeed: .*\n {2}.*10000/,
    );
  await room.killAgent();
  await room.startAgent();
  t.deepEqual(await run('plumpos ctl getspeed here --json'), [0, '{"speed":5000}\n']);
  t.regex((await run('plumpos ctl'))[1] as string, /^speed 5000, set by hand$/m);
  t.regex((await run('plumpos ctl getspeed nobody')).join(' '), /^2 .*no member is called 'nobody'/);
  const [status, answer] = await run('plumpos tune --json');
  t.is(status, 0);
  const view = JSON.parse(answer as string) as SpeedView;
  t.is(view.set, undefined);
  t.is(view.speed, view.measured?.speed ?? 0);
  t.deepEqual(await run('plumpos ctl getspeed'), [0, `${view.speed}\n`]);
});
