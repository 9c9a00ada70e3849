import { appendFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { LogCut } from '#runtime/agent/log-cut.ts';
import { VirtualClock } from '../../helpers/common/virtual-clock.ts';

test('a large log is truncated to its most recent part, and a missing log is ignored', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-log-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const clock = new VirtualClock();
  const log = path.join(directory, 'agent.log');
  writeFileSync(log, 'first\n');
  using _cut = new LogCut([log, path.join(directory, 'none')], clock);
  appendFileSync(log, 'a line that says little\n'.repeat(40_000));
  appendFileSync(log, 'last\n');
  clock.pass(60_000);
  t.true(statSync(log).size < 200_000);
  t.regex(readFileSync(log, 'utf8'), /little\nlast\n$/);
  const size = statSync(log).size;
  clock.pass(60_000);
  t.is(statSync(log).size, size, 'a short log is left alone');
});
