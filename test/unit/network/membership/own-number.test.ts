// Tests how a member stores its number and its map.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { OwnNumber } from '#runtime/network/membership/own-number.ts';

function stateFiles(): Disposable & { files: { map: string; number: string } } {
  const made = mkdtempSync(path.join(tmpdir(), 'plumpos-number-'));
  const files = { map: path.join(made, 'map'), number: path.join(made, 'number') };
  return { files, [Symbol.dispose]: () => rmSync(made, { recursive: true }) };
}

test('a restarted agent keeps its number, including one that it took after a collision', (t) => {
  using state = stateFiles();
  let addresses = ['10.0.1.2'];
  const first = new OwnNumber(state.files, () => addresses);
  t.is(first.claim().number, 0x0102);
  t.is(first.claim(0x0103).number, 0x0103, 'an older member has the first number');
  addresses = ['10.0.9.9'];
  t.is(new OwnNumber(state.files, () => addresses).claim().number, 0x0103);
});

test('a map assigns the number, survives a restart, and can be cleared', (t) => {
  using state = stateFiles();
  const addresses = () => ['10.0.1.2'];
  const first = new OwnNumber(state.files, addresses);
  first.claim();
  first.set('3 10.0.1.1 4\n');
  t.deepEqual(first.claim(), { number: 4, by: 'map' });
  const again = new OwnNumber(state.files, addresses);
  t.deepEqual(again.claim(), { number: 4, by: 'map' });
  t.deepEqual(again.listed, ['10.0.1.1', '10.0.1.2', '10.0.1.3', '10.0.1.4']);
  again.clear();
  t.deepEqual(again.claim(), { number: 0x0102, by: 'address' });
  t.deepEqual(new OwnNumber(state.files, addresses).listed, []);
});

test("a map that does not list this member is refused with setpe's message, and changes nothing", (t) => {
  using state = stateFiles();
  const number = new OwnNumber(state.files, () => ['10.0.1.2']);
  t.throws(() => number.set('1 10.9.9.9 1'), {
    message: 'the map is well-formatted, but my address (10.0.1.2) is not there',
  });
  t.deepEqual(number.listed, []);
});

test('a damaged map file is reported, and damaged state files do not stop the agent', (t) => {
  using state = stateFiles();
  writeFileSync(state.files.map, 'garbage');
  writeFileSync(state.files.number, '{"number":');
  const number = new OwnNumber(state.files, () => ['10.0.1.2']);
  t.regex(number.problem ?? '', /line 1 of the map/);
  t.is(number.claim().number, 0x0102);
});
