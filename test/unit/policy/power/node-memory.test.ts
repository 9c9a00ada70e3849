// The nodes that a head remembers for `plumpos wake`.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { chooseTargets, wakeTargets } from '#runtime/policy/power/core/known-nodes.ts';
import { NodeMemory } from '#runtime/policy/power/node-memory.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

const mac = (digit: number | string) => `02:00:00:00:00:0${digit}`;
const member = (name: string, digits: (number | string)[], more: Partial<NodeView> = {}) =>
  ({ name, macs: digits.map(mac), kind: 'node', state: 'alive', ...more }) as NodeView;
const log = { warn: () => {} };

test('a head remembers nodes across restarts, under their latest names, and no heads', (t) => {
  const directory = folderWith(t, []);
  const memory = new NodeMemory(directory, log);
  memory.see([member('pc', [9], { kind: 'head' }), member('n1', [1, 2]), member('old', [3]), member('n4', [4])]);
  memory.see([member('renamed', [3]), member('old', [3], { state: 'left' })]);
  new NodeMemory(directory, log).see([member('moved-nic', [2])]);
  t.deepEqual(new NodeMemory(directory, log).list(), [
    { name: 'n1', macs: [mac(1)] },
    { name: 'n4', macs: [mac(4)] },
    { name: 'renamed', macs: [mac(3)] },
    { name: 'moved-nic', macs: [mac(2)] },
  ]);
});

test('a damaged file is reported and replaced', (t) => {
  const directory = folderWith(t, []);
  const warnings: string[] = [];
  writeFileSync(path.join(directory, 'nodes.json'), '{"version":1,"nodes":[{"name":"n1","macs":["x"]}]}');
  const memory = new NodeMemory(directory, { warn: (text) => void warnings.push(text) });
  memory.see([member('n2', [2])]);
  t.deepEqual(memory.list(), [{ name: 'n2', macs: [mac(2)] }]);
  t.regex(warnings.join(), /nodes\.json cannot be read/);
});

test('wake takes names and MAC addresses, and --all only the nodes that are not up', (t) => {
  const known = [member('n10', ['a']), member('n2', [2]), member('n1', [1])];
  const targets = wakeTargets(known, [member('n1', [1]), member('n2', [2], { state: 'left' })]);
  const chosen = (on: 'all' | string[]) => chooseTargets(targets, { on }).map(({ name }) => name);
  t.deepEqual(chosen('all'), ['n2', 'n10']);
  t.deepEqual(chosen(['n1', mac('A'), 'n10']), ['n1', 'n10']);
  t.throws(() => chosen(['n1', 'n3']), { message: "this head has never seen a node called 'n3'" });
});
