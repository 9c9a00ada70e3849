// A job's locks pass from one host to another without ever being free. Two stopped programs stand in for its copies.
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { readMounts } from '#runtime/system/linux/files/mount-table.ts';
import { processState } from '#runtime/system/linux/process/process-state.ts';
import { HomefsRig, type Host } from '../../../helpers/jobs/homefs-rig.ts';

const JOB = '0badcafe';
const [HELD, FREE] = ['w ...rrrrrrrr ww.wrw..ww.\n', '. ........... ...........\n'];
const cgroups = `${readMounts().find(({ type }) => type === 'cgroup2')?.path}/plumpos-handover-${process.pid}`;

const rig = await HomefsRig.open();
mkdirSync(cgroups);
test.after.always(async () => {
  await rig[Symbol.asyncDispose]();
  rmdirSync(cgroups);
});

let generation = 0;

/** Starts a copy in a cgroup and a PID namespace of its own, on a new host. */
async function startCopy(t: ExecutionContext, mode: 'lock' | 'open') {
  const name = `${JOB}-${++generation}`;
  const host: Host = await rig.addHost({ [name]: 'home' });
  const cgroup = `${cgroups}/${name}`;
  const pids = () => readFileSync(`${cgroup}/cgroup.procs`, 'utf8').match(/\d+/g)?.map(Number) ?? [];
  const stopped = async () => {
    while (pids().length < 2 || !pids().every((pid) => processState(pid)?.stopped)) await wait(20);
  };
  mkdirSync(cgroup);
  const program = `echo 0 >${cgroup}/cgroup.procs; exec setpriv --reuid 1000 python3 fixtures/handover.py ${mode} ${name}`;
  const ended = rig.asRoot(`unshare -pf sh -c 'sh -c "${program}"; true'`);
  const kill = async () => {
    writeFileSync(`${cgroup}/cgroup.kill`, '1');
    await ended;
    await rig.asRoot(`stat -f ${name} || true`);
  };
  t.teardown(() => kill().then(() => rmdirSync(cgroup)));
  await stopped();
  const shim = async (command: string) => {
    try {
      return await rig.asRoot(`./shim ${command}`);
    } finally {
      await stopped();
    }
  };
  return {
    host,
    kill,
    settle: () => shim(`settle ${JOB} ${host.directory} ${pids().join(' ')} >locks`),
    adopt: () => shim(`adopt ${JOB} ${pids().join(' ')} <locks`),
    own: () => shim(`own ${JOB} ${host.directory}`),
    closeFiles: async () => {
      for (const pid of pids()) process.kill(pid, 'SIGCONT');
      await stopped();
      await rig.asRoot(`stat -f ${name}`);
    },
  };
}

const locksAtHome = () => rig.sh('python3 fixtures/handover.py show home');

/** Does the steps of a migration up to its commit point. */
async function prepareMove(t: ExecutionContext) {
  const [source, target] = [await startCopy(t, 'lock'), await startCopy(t, 'open')];
  t.is(await locksAtHome(), HELD);
  await source.settle();
  await target.adopt();
  return { source, target };
}

test.serial("after a migration the locks are the target's, although the source is slow to go", async (t) => {
  const { target } = await prepareMove(t);
  await target.own();
  t.is(await locksAtHome(), HELD);
  await target.closeFiles();
  t.is(await locksAtHome(), FREE);
});

test.serial('the locks outlast the end of the source and of its server, and can migrate again', async (t) => {
  const { source, target } = await prepareMove(t);
  const before = await rig.asRoot("sed 's/,\"file.*//' locks | sort");
  await source.kill();
  t.is(await locksAtHome(), HELD);
  source.host.server.kill('SIGKILL');
  await target.own();
  t.is(await locksAtHome(), HELD);
  await target.settle();
  t.is(await rig.asRoot("sed 's/,\"file.*//' locks | sort"), before);
});

test.serial('after an abort the source keeps its locks, and their tickets are void', async (t) => {
  const { source, target } = await prepareMove(t);
  await target.kill();
  await source.own();
  t.is(await locksAtHome(), HELD);
  await t.throwsAsync((await startCopy(t, 'open')).adopt(), { message: /No locks available/ });
  await source.closeFiles();
  t.is(await locksAtHome(), FREE);
});

test.serial("a checkpoint's locks are taken anew once they are free", async (t) => {
  const [source, target] = [await startCopy(t, 'lock'), await startCopy(t, 'open')];
  await source.settle();
  await rig.asRoot(`sed -i 's/"file":"[^"]*"/"file":""/' locks`);
  await t.throwsAsync(target.adopt(), { message: /temporarily unavailable/ });
  await source.kill();
  await target.adopt();
  t.is(await locksAtHome(), HELD);
  await t.notThrowsAsync(target.settle());
});

test.serial('a job with a lock that no listed descriptor has cannot leave', async (t) => {
  const { host } = await startCopy(t, 'lock');
  await t.throwsAsync(rig.asRoot(`./shim settle ${JOB} ${host.directory} $$`), { message: /has no descriptor/ });
});
