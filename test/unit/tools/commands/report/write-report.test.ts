// The bug report of `plumpos status --report` leaves out secrets, wherever they are planted.
import { randomBytes } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { type ReportSources, writeReport } from '#runtime/tools/commands/report/write-report.ts';
import { EventRing } from '#runtime/common/events/events.ts';
import { encodeJoinCode } from '#runtime/common/model/join-code.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';
import { scriptIo } from '../../../../helpers/common/script-io.ts';
import { VirtualClock } from '../../../../helpers/common/virtual-clock.ts';

const SECRETS = {
  code: encodeJoinCode(randomBytes(32)),
  wireguard: randomBytes(32).toString('base64'),
  token: randomBytes(16).toString('hex'),
  argument: 'hunter2',
  environment: 'swordfish',
};
const KEYS = `${SECRETS.code} ${SECRETS.wireguard} ${SECRETS.token}`;
/** Fields that a later release might add to any record. */
const PLANTED = { ...SECRETS, argv: ['mysql', SECRETS.argument], env: { PASSWORD: SECRETS.environment } };

function plantedSources(): ReportSources {
  const lines: string[] = [];
  const log = makeLog({ write: (line) => lines.push(line), wall: () => 0 });
  const events = new EventRing(new VirtualClock(), log);
  events.publish('nic.failed', `eth0 failed with ${KEYS}`, { nic: 'eth0', ...PLANTED });
  events.publish('job.stays', `job 7 (mysql ${SECRETS.argument}) stays`, { pid: 7, name: PLANTED });
  events.publish('future.event', `PASSWORD=${SECRETS.environment}`, PLANTED);
  log.error('cannot start the overlay: this member stays alone', {
    error: `wg set ${KEYS}: not permitted`,
    ...PLANTED,
  });
  log.warn('cannot pre-copy a job', { job: '0a0b0c0d', error: `mysql ${SECRETS.argument}` });
  log.warn(`cannot save the list: ${SECRETS.argument}`);
  log.warn(`/home/${SECRETS.argument} is gone`);
  lines.push(
    `TypeError: ${SECRETS.environment} is not a function`,
    '    at Home.start (/usr/lib/plumpos/agent.cjs:12:3)',
  );
  lines.push(`mysql ${SECRETS.argument}`, `{"time":"cut off ${SECRETS.argument}`);
  const answer = (value: unknown) => async () => value as never;
  const checks = [{ name: 'firewall', ok: false, text: `port 1900 is closed ${KEYS}`, ...PLANTED }];
  return {
    version: '7.1',
    readLog: async () => lines.join('\n'),
    agent: {
      status: answer({ name: 'pc', checks, nics: [PLANTED], migration: PLANTED, ...PLANTED }),
      nodes: answer([{ name: 'n1', kernel: '6.12', ...PLANTED }]),
      events: answer(events.since()),
      jobs: { settings: answer({ block: true, ...PLANTED }) },
    },
  };
}

async function report(t: ExecutionContext, sources: ReportSources) {
  const file = path.join(folderWith(t, ['report.json']), 'report.json');
  chmodSync(file, 0o666);
  const said: string[] = [];
  const io = { ...scriptIo(AbortSignal.abort()), env: PLANTED.env, err: (line: string) => void said.push(line) };
  await writeReport(file, sources, io);
  return { file, text: readFileSync(file, 'utf8'), said };
}

test('a report has versions, checks, events and the log, no planted secret, and mode 0600', async (t) => {
  const { file, text } = await report(t, plantedSources());
  for (const [name, secret] of Object.entries(SECRETS)) t.false(text.includes(secret), name);
  t.like(JSON.parse(text), {
    versions: { plumpos: '7.1' },
    status: { checks: [{ name: 'firewall', ok: false, text: 'port 1900 is closed [secret] [secret] [secret]' }] },
    settings: { block: true },
    members: [{ name: 'n1', kernel: '6.12' }],
    events: [{ type: 'nic.failed', nic: 'eth0' }, { type: 'job.stays', pid: 7 }, { type: 'future.event' }],
  });
  for (const kept of ['not permitted', 'cannot pre-copy a job', '0a0b0c0d', 'TypeError', 'agent.cjs:12:3'])
    t.true(text.includes(kept), kept);
  t.is(statSync(file).mode & 0o777, 0o600, 'although the file existed');
});

test('a report is written while the agent is down, and says what it lacks', async (t) => {
  const down = () => Promise.reject(new PlumpError('PLUMP_NO_AGENT', 'no agent runs'));
  const agent = { status: down, nodes: down, events: down, jobs: { settings: down } };
  const { text, said } = await report(t, { ...plantedSources(), agent });
  t.like(JSON.parse(text), { missing: ['status', 'settings', 'members', 'events'] });
  t.regex(text, /cannot start the overlay/);
  t.is(said[0], 'the report lacks status, settings, members, events: no agent runs');
});

test('a report replaces no link or directory, and a failed write leaves nothing', async (t) => {
  const directory = folderWith(t, ['target']);
  symlinkSync('target', path.join(directory, 'link'));
  const write = (name: string) =>
    writeReport(path.join(directory, name), plantedSources(), scriptIo(AbortSignal.abort()));
  for (const name of ['link', '.']) await t.throwsAsync(write(name), { message: /not a regular file/ });
  for (const name of ['missing/report.json', 'target/report.json'])
    await t.throwsAsync(write(name), { name: 'PlumpError' });
  t.deepEqual(readdirSync(directory).toSorted(), ['link', 'target']);
});
