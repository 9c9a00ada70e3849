// A lab rejects invalid options, and leaves nothing behind when it is interrupted, crashes or expires.

import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const iso = path.join(finalFolder, 'plumpos.iso');

/** Waits for the lab to clean up, and returns what is still there at the timeout. */
async function leftAtLast(lab: LabUnderTest): Promise<readonly string[]> {
  return lab.poll(
    async () => lab.leftovers(),
    (left) => left.length === 0,
    120,
  );
}

/** Returns the PID of the lab process, which is the parent of the lab's VMs. */
function keeperOf(lab: LabUnderTest): number {
  const [pid = ''] = (lab.leftovers().find((line) => line.includes('-name plumpos-room')) ?? '').split(' ');
  return Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
}

test('every lab command reports that no lab is running', async (t) => {
  await using lab = new LabUnderTest();
  for (const words of [['list'], ['down'], ['exec', 'n1', '--', 'true'], ['kill', 'n1'], ['console', 'n1'], ['add']]) {
    const { status, stdout, stderr } = await lab.run(words);
    t.deepEqual([status, stdout], [69, ''], words.join(' '));
    t.regex(stderr, /no lab is running[\s\S]*plumpos lab up/);
  }
});

test('invalid options are rejected before anything starts', async (t) => {
  await using lab = new LabUnderTest();
  const refused: [string[], number, RegExp][] = [
    [[], 2, /needs the number of nodes/],
    [['100'], 2, /at most 99 nodes/],
    [['1', '--medium', 'cd', '--kernel', 'other'], 2, /cannot be chosen at the menu/],
    [['1', '--firmware', 'secureboot'], 2, /needs a signed boot loader/],
    [['1', '--memory', 'n1=much'], 2, /'much' is not a valid value/],
    [['1', '--speed', '2'], 2, /'2' is not a valid value/],
    [['1', '--iso', '/etc/passwd'], 78, /not an image of PlumpOS/],
    [['1', '--iso', '/no/such.iso'], 78, /there is no image/],
    [['1', '--kernel', 'NONE', '--iso', iso], 78, /no kernel called 'NONE'/],
  ];
  for (const [words, status, text] of refused) {
    const end = await lab.run(['up', ...words]);
    t.is(end.status, status, words.join(' '));
    t.regex(end.stderr, text);
  }
  t.deepEqual(await leftAtLast(lab), []);
});

test('Ctrl-C or SIGKILL while a lab starts leaves nothing behind', async (t) => {
  for (const [signal, status] of [
    ['SIGINT', 130],
    ['SIGKILL', undefined],
  ] as const) {
    await using lab = new LabUnderTest();
    const up = lab.start(['up', '1', '--iso', iso]);
    await lab.until(
      async () => lab.leftovers().some((line) => line.includes('-name n1')),
      (started) => started,
    );
    up.kill(signal);
    const end = await up;
    t.is(end.exitCode, status);
    if (signal === 'SIGINT') t.deepEqual(lab.leftovers(), [], 'everything is gone when the command exits');
    t.deepEqual(await leftAtLast(lab), []);
  }
});

test('if the lab process crashes, its VMs and its directory are removed', async (t) => {
  await using lab = new LabUnderTest();
  await lab.up('0');
  t.true(existsSync(path.join(lab.folder, 'control')));
  process.kill(keeperOf(lab), 'SIGKILL');
  t.deepEqual(await leftAtLast(lab), []);
  t.is((await lab.run(['list'])).status, 69);
});

test('a lab stops automatically at its time limit', async (t) => {
  await using lab = new LabUnderTest();
  await lab.up('0', '--life', '1');
  t.notDeepEqual(lab.leftovers(), [], 'the lab is running');
  t.deepEqual(await leftAtLast(lab), []);
});
