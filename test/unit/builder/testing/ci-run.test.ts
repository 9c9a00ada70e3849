// Runs .ci/run in a directory whose `plumpos`, `date` and `git` are scripts. Each part takes six minutes there.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { execa } from 'execa';
import { folderWith } from '../../../helpers/folder-with.ts';

const PARTS = ['fuzz', 'i586', 'i586-boot', 'moves', 'hosts', 'head', 'web', 'roles'];

const SCRIPTS = {
  plumpos: `[ "$3" != --list ] || exec printf '%s   summary\\n' ${PARTS.join(' ')}
echo "\${3:-gate}" >>ran
echo $(($(cat now) + 60 * ($# > 1 ? 6 : GATE_MINUTES))) >now
[ "\${3:-gate}" != "$FAILING" ]`,
  'bin/date': 'cat now',
  'bin/git': 'echo "$COMMIT"',
};

async function runCi(t: ExecutionContext, { commit = 'a', gateMinutes = 33, failing = '' }) {
  const cwd = folderWith(t, ['.ci/run', 'bin/.keep']);
  copyFileSync(path.resolve(import.meta.dirname, '../../../../.ci/run'), path.join(cwd, '.ci/run'));
  writeFileSync(path.join(cwd, 'now'), '0');
  for (const [name, text] of Object.entries(SCRIPTS))
    writeFileSync(path.join(cwd, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const env = { PATH: `${cwd}/bin:/usr/bin:/bin`, COMMIT: commit, GATE_MINUTES: `${gateMinutes}`, FAILING: failing };
  const { exitCode, stdout } = await execa('sh', ['.ci/run'], { cwd, env, reject: false });
  return { exitCode, stdout, ran: readFileSync(path.join(cwd, 'ran'), 'utf8').trim().split('\n') };
}

test('CI starts parts until minute 50, in an order that depends on the commit', async (t) => {
  const { exitCode, ran } = await runCi(t, {});
  t.is(exitCode, 0);
  t.is(ran[0], 'gate');
  t.is(ran.length, 1 + 3);
  t.deepEqual((await runCi(t, {})).ran, ran);
  t.notDeepEqual((await runCi(t, { commit: 'b' })).ran, ran);
});

test('CI runs each part once, except those that compile a kernel', async (t) => {
  const { ran } = await runCi(t, { gateMinutes: 0 });
  t.deepEqual(ran.toSorted(), ['fuzz', 'gate', 'head', 'hosts', 'moves', 'roles', 'web']);
});

test('a failed gate ends the run', async (t) => {
  t.like(await runCi(t, { failing: 'gate' }), { exitCode: 1, ran: ['gate'] });
});

test('a failed part ends the run with the command that repeats it', async (t) => {
  const moves = await runCi(t, { gateMinutes: 0, failing: 'moves' });
  t.is(moves.exitCode, 1);
  t.is(moves.ran.at(-1), 'moves');
  t.regex(moves.stdout, /\n\.\/plumpos test full moves$/);
  const fuzz = await runCi(t, { gateMinutes: 0, failing: 'fuzz' });
  t.regex(fuzz.stdout, /\nenv PLUMPOS_SEED=\d+ \.\/plumpos test full fuzz$/);
});
