// `plumpos web` on a real member: it starts jobs as its user, shows their output, and has only her rights.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import type { Output, RunRow } from '#runtime/tools/web/wire.ts';
import { HomeRig } from '../../helpers/jobs/home-room.ts';

const [USER, OTHER] = [1234, 1235];
let rig: HomeRig;
test.before(async () => void (rig = await HomeRig.open()));
test.after.always(() => rig[Symbol.asyncDispose]());

async function serve(t: ExecutionContext, uid: number) {
  const server = rig.start(`XDG_STATE_HOME=$PWD/state-${uid} exec plumpos web --port 0`, uid);
  t.teardown(() => void server.kill());
  const url = new URL(String(await once(server.stdout as NodeJS.ReadableStream, 'data')).trim());
  const ask = async <T>(path: string, body?: unknown) => {
    const headers = { authorization: `Bearer ${url.hash.slice('#token='.length)}` };
    const post = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    return (await (await fetch(new URL(`/api/${path}`, url), { headers, ...post })).json()) as T & { error?: Error };
  };
  const start = (command: string, ...options: object[]) =>
    ask<RunRow>('jobs/start', { command, directory: '.', options });
  const untilOutput = async (pid: number, pattern: RegExp) => {
    while (!pattern.test((await ask<Output>(`jobs/output?pid=${pid}`)).text)) await wait(50);
  };
  return { server, ask, start, untilOutput };
}

test.serial('a job from the page runs as the user, obeys only her, and outlives the server', async (t) => {
  const { server, ask, start, untilOutput } = await serve(t, USER);
  const { pid, file } = await start('id -u; echo runs >&2; until [ -e go ]; do sleep 0.1; done; echo done', {
    name: 'nomig',
  });
  await untilOutput(pid, new RegExp(`^${USER}\nruns\n$`));
  t.deepEqual(await ask('jobs/nice', { pid, nice: 5 }), {});
  const details = await ask<{ nice: number; reasons: string[] }>(`jobs/details?pid=${pid}`);
  t.deepEqual([details.nice, details.reasons.at(-1)], [5, 'locked (--nomig, plumpos lock)']);
  const other = await serve(t, OTHER);
  t.is((await other.ask('jobs/signal', { pid, signal: 'SIGKILL' })).error?.message, `${pid} is not yours`);
  t.regex((await other.ask(`jobs/output?pid=${pid}`)).error?.message ?? '', /was not started from this page/);

  server.kill('SIGINT');
  await once(server, 'exit');
  t.like(await rig.sh(`touch go; plumpos wait ${pid}`, { uid: USER }), { status: 0 });
  t.is(readFileSync(file, 'utf8'), `${USER}\nruns\ndone\n`);
});

test.serial('an invalid option and a missing directory are refused at once', async (t) => {
  const { ask, start } = await serve(t, USER);
  t.regex((await start('true', { name: 'mem', value: 'much' })).error?.message ?? '', /^--mem takes a size/);
  const refused = await ask('jobs/start', { command: 'true', directory: '/nowhere', options: [] });
  t.is(refused.error?.message, 'there is no directory /nowhere');
});

test.serial('root starts no job from the page, and a user changes no member', async (t) => {
  t.regex((await (await serve(t, 0)).start('true')).error?.message ?? '', /starts no jobs as root/);
  t.regex(String((await rig.sh('plumpos ctl --all block', { uid: USER })).stderr), /only root may change/);
  t.like(await rig.sh('plumpos ctl --on here setspeed 777', { uid: 0 }), { status: 0 });
  t.regex(
    String((await rig.sh('plumpos ctl --all', { uid: USER })).stdout),
    /^here +no +no +no +no +\w+ +777 +single /m,
  );
  t.like(await rig.sh('PLUMPOS_ON=elsewhere plumpos ctl setspeed measured', { uid: 0 }), { status: 0 });
  t.regex(String((await rig.sh('plumpos ctl --all', { uid: USER })).stdout), / measured +single /m);
});

test.serial('mark and history work for a user', async (t) => {
  const { stdout } = await rig.sh("plumpos mark '=sweep' 7 && plumpos history marks --csv", { uid: USER });
  t.regex(String(stdout), new RegExp(`^time,uid,text\r\n[\\d-]+T[\\d:.]+Z,${USER},'=sweep 7\r\n$`));
});
