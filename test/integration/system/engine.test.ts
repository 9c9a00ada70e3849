// Tests the real agent and tools on the 32-bit engine, in a cluster with a member that runs them on Node.js.
import test from 'ava';
import { checkOwnerCase } from '../../helpers/common/config-owner-cases.ts';
import { MixedPair } from '../../helpers/system/mixed-pair.ts';

const USER = { uid: 1234 };
/** Creates programs of each kind. The engine serves as a 32-bit one. */
const PROGRAMS = `cp /usr/lib/plumpos/engine program32
echo '#!/bin/sh' >script64
echo "#!$PWD/program32" >script32
echo "#!/usr/bin/env $PWD/program32" >through-env
chmod +x script64 script32 through-env`;

let pair: MixedPair;
const output = async (...args: Parameters<MixedPair['sh']>) => {
  const { status, stdout, stderr } = await pair.sh(...args);
  return { status, out: String(stdout), err: stderr };
};

test.before(async (t) => {
  pair = await MixedPair.start();
  t.like(await output('new', `cd ${pair.directory} && ${PROGRAMS}`), { status: 0, err: '' });
  // A load figure shows that discovery, gossip and the balancer's datagrams work in both directions.
  await pair.until('new', 'plumpos nodes', /^0x0001 +old +alive +\d+/m);
  await pair.until('old', 'plumpos nodes', /^0x0002 +new +alive +\d+/m);
});

test.after.always(() => pair?.[Symbol.asyncDispose]());

test.serial('a member on the engine joins, and is listed as 32-bit', async (t) => {
  const { out, err } = await output('new', 'plumpos nodes');
  t.regex(out, /^0x0001 +old .* sse2 +- +single +7\.\S+$/m);
  t.regex(err, /^32-bit: old \(.*do not migrate\)$/m);
  t.regex((await output('old', 'plumpos status')).out, /^migration +does not work: this member is a 32-bit PC/m);
});

test.serial('a job on the 32-bit member gets its input and returns its output and status', async (t) => {
  const ended = await output('old', 'plumpos run sh -c "tr a-z A-Z; exit 7"', { ...USER, input: 'text' });
  t.deepEqual(ended, { status: 7, out: 'TEXT', err: '' });
});

test.serial('a 64-bit program, directly or through #!, is refused on the 32-bit member with the reason', async (t) => {
  for (const program of ['true', `${pair.directory}/script64`, `${pair.directory}/through-env`]) {
    const { status, err } = await output('new', `PLUMPOS_NET= plumpos run --on old ${program}`, USER);
    t.is(status, 125);
    t.regex(err, /old is a 32-bit PC, and the program or its interpreter is not a 32-bit one/);
  }
  t.regex((await output('new', 'plumpos all -- true', USER)).err, /^old: left out: it is a 32-bit PC/);
});

test.serial(
  '--needs is checked, and is reported as useless unless the program is 32-bit, also through #!',
  async (t) => {
    const errorOf = async (args: string) => (await output('new', `plumpos run --needs ${args}`, USER)).err;
    t.regex(await errorOf('i586 true'), /--needs has no effect/);
    t.regex(await errorOf(`i586 ${pair.directory}/program32`), /^usage: engine/);
    t.regex(await errorOf(`i586 ${pair.directory}/script32`), /^engine: \S+script32: /);
    t.regex(await errorOf('i486 true'), /--needs takes 'i586', 'i686' or 'sse2', not 'i486'/);
  },
);

test.serial('the tools of a node work on the engine', async (t) => {
  t.like(await output('old', 'plumpos batch -k echo ::: a b', USER), { status: 0, out: 'a\nb\n' });
  const table = `printf 'n;name\\n41;"a;b"\\n' | plumpos batch --colsep ';' --header :`;
  const sweep = `cd "$(mktemp -d)"; ${table} --results out --timeout 1h 'echo $(({n} + 1)) "{name}"'; cat out/n/41/*/*/stdout`;
  t.like(await output('old', sweep, USER), { out: '42 a;b\n', err: '' });
  t.like(await output('old', 'seq 5 | plumpos batch -k --lb --pipe --block 7 xargs', USER), { out: '1 2 3\n4 5\n' });
  t.like(await output('old', 'plumpos all -- id -u'), { out: 'old: 1000\n' });
  t.like(await output('old', 'timeout --preserve-status 3 plumpos events --follow >/dev/null'), { err: '' });
  t.regex(
    (await output('old', 'sleep 9 >&- 2>&- & plumpos migrate $! new', USER)).err,
    /cannot be captured on a 32-bit/,
  );
  await output('old', 'echo 1 >/run/hpc/admin/block');
  await pair.until('new', 'plumpos ctl status old', /takes no guests/);
});

test.serial("the engine and the 32-bit `plumpos` obey no other user's configuration file", async (t) => {
  const titles = ['his link to her file', 'his file with a mask', 'his file below a safe directory that a link names'];
  for (const title of titles)
    await checkOwnerCase(t, (command, as) => pair.sh('old', command, as), pair.directory, title);
});

test.serial('a member on the engine takes a role and hours, and the others see the role', async (t) => {
  t.like(await output('old', 'plumpos ctl role adaptive && plumpos ctl --on old hours mon-sun'), { status: 0 });
  t.regex((await output('old', 'plumpos ctl')).out, /^now: takes no guests until its keyboard[^]*^hours mon-sun$/m);
  await pair.until('new', 'plumpos nodes', /^0x0001 +old .* adaptive +\S+$/m);
});

test.serial('the agent on the engine leaves the cluster when it is stopped, and has logged no error', async (t) => {
  t.is(await pair.stop('old'), 0);
  await pair.until('new', 'plumpos nodes', /^0x0001 +old +left/m);
  t.notRegex(pair.log, /^old: .*("level":"(warn|error)"|Uncaught)/m);
});
