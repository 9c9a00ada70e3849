import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import type { Status } from '#runtime/common/model/member/status.ts';
import { networkCheck } from '#runtime/agent/member-status.ts';
import { Screen, screenText } from '#runtime/agent/screen.ts';
import { VirtualClock } from '../../helpers/common/virtual-clock.ts';

test('the screen is refreshed periodically even without events', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-screen-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const clock = new VirtualClock();
  const file = path.join(directory, 'screen');
  using _screen = new Screen(file, clock, () => `silent ${Math.floor(clock.now() / 1000)} s\n`);
  clock.pass(1000);
  const first = readFileSync(file, 'utf8');
  clock.pass(40_000);
  t.not(readFileSync(file, 'utf8'), first);
});

const STATUS = {
  phase: 'joined',
  name: 'n1',
  number: 0x20f,
  role: 'single',
  image: 'abc',
  version: '7.0.0',
  kernel: '6.1',
  hasSecret: true,
  nics: [],
  checks: [],
  members: 2,
} as unknown as Status;
const member = (number: number, more: Partial<NodeView>) =>
  ({
    name: `n${number}`,
    number,
    state: 'alive',
    self: false,
    cpus: 1,
    memoryMB: 512,
    silentMs: 0,
    ...more,
  }) as NodeView;

test("the screen shows the node's name, address and role, and the load of each member", (t) => {
  const nodes = [
    member(1, { self: true, load: 203 }),
    member(2, { load: 98 }),
    member(3, { state: 'dead', silentMs: 9000 }),
    member(4, { state: 'left' }),
  ];
  t.is(
    screenText(STATUS, nodes),
    `PlumpOS 7.0.0   image abc   kernel 6.1

  name      n1   number 0x020f
  address   no usable network card found
  role      single
  state     joined: in the cluster
  members   2: n1 n2

  load      100: one job per standard CPU
  n1 *  ################################################################## 200
  n2    #################################                                  100
  n3    dead, silent 9 s
`,
  );
});

test('small load changes do not redraw the screen, and a long member list is cut to fit', (t) => {
  const all = (load: number) => Array.from({ length: 40 }, (_, i) => member(i + 1, { load }));
  t.is(screenText(STATUS, all(98)), screenText(STATUS, all(103)));
  const lines = screenText(STATUS, all(98)).trimEnd().split('\n');
  t.is(lines.length, 20);
  t.is(lines.at(-1), '  (30 more)');
  t.true(lines.every((line) => line.length <= 78));
});

test('the screen has no load chart if no load is known', (t) => {
  t.notRegex(screenText(STATUS, [member(1, { self: true })]), /load/);
});

test('the latest migrations are shown at the bottom of the screen and shorten the load chart', (t) => {
  const moves = ['12:00:01  job 1 of head came from n1', '12:00:02  b', '12:00:03  c', '12:00:04  d'];
  const lines = screenText(
    STATUS,
    Array.from({ length: 40 }, (_, i) => member(i + 1, { load: 100 })),
    moves,
  ).split('\n');
  t.deepEqual(lines.slice(16), [
    '  (33 more)',
    '  moves     12:00:02  b',
    '            12:00:03  c',
    '            12:00:04  d',
    '',
  ]);
});

test('the screen shows the PCI ID of a NIC without a driver, and the whole advice', (t) => {
  const nics = [{ name: 'eth0', mac: '', driver: 'e1000', carrier: false, state: 'no-link' }];
  const check = networkCheck(nics, ['10ec:8126']);
  const screen = screenText({ ...STATUS, nics, driverlessNics: ['10ec:8126'], checks: [check] }, []);
  t.regex(screen, /^ {12}none {2}\(no driver for the NIC with PCI ID 10ec:8126\)$/m);
  t.true(screen.replaceAll('\n    ', ' ').includes(`! ${check.text}\n`), screen);
});
