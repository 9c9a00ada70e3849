import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Shares } from '#runtime/jobs/mfs/shares.ts';

function head(t: ExecutionContext) {
  const state = realpathSync(mkdtempSync(path.join(tmpdir(), 'plumpos-shares-')));
  t.teardown(() => rmSync(state, { recursive: true }));
  mkdirSync(`${state}/data`);
  const warnings: string[] = [];
  const open = () => new Shares(state, false, { warn: (text) => void warnings.push(text) });
  return { state, open, warnings, data: { path: `${state}/data`, readOnly: true } };
}

test('a head keeps its shares and its key over a reboot, and each member knows another key', (t) => {
  const { open, data } = head(t);
  const key = open().homeKeyAt('fd00::2');
  open().change({ add: [data] });
  t.deepEqual(open().list(), [data]);
  t.is(open().homeKeyAt('fd00::2'), key);
  t.not(open().homeKeyAt('fd00::3'), key);
});

test('a change with one bad directory names the cause and changes nothing', (t) => {
  const { state, open, data } = head(t);
  symlinkSync('data', `${state}/link`);
  writeFileSync(`${state}/file`, '');
  const refusals = {
    [`${state}/absent`]: /does not exist/,
    [`${state}/file`]: /is not a directory/,
    [`${state}/file/below`]: /does not exist/,
    [`${state}/link`]: /its real path is .*\/data$/,
    [`${state}/data/`]: /its real path is/,
    '/proc/self': /\/proc is reserved/,
    '/mfs/n1': /\/mfs is reserved/,
  };
  const shares = open();
  for (const [directory, message] of Object.entries(refusals))
    t.throws(() => shares.change({ add: [data, { path: directory, readOnly: false }] }), {
      code: 'PLUMP_USAGE',
      message,
    });
  t.throws(() => shares.change({ remove: [data.path] }), { message: /was not shared/ });
  t.deepEqual([shares.list(), open().list()], [[], []]);
});

test('a damaged list shares nothing, and is reported', (t) => {
  const { state, open, warnings } = head(t);
  writeFileSync(`${state}/mfs.json`, '{"version":1,"shares":[{"path":"/"');
  t.deepEqual(open().list(), []);
  t.regex(warnings.join(), /mfs.json cannot be read/);
});
