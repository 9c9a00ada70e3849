import { appendFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { LogCut } from '#runtime/agent/log-cut.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

test('of a log that grows the latest is kept, and one that is not there is no trouble', (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'plumpos-log-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const clock = new VirtualClock();
  const log = path.join(folder, 'agent.log');
  writeFileSync(log, 'first\n');
  using _cut = new LogCut([log, path.join(folder, 'none')], clock);
  appendFileSync(log, 'a line that says little\n'.repeat(40_000));
  appendFileSync(log, 'last\n');
  clock.pass(60_000);
  t.true(statSync(log).size < 200_000);
  t.regex(readFileSync(log, 'utf8'), /little\nlast\n$/);
  const size = statSync(log).size;
  clock.pass(60_000);
  t.is(statSync(log).size, size, 'what is short is let be');
});
