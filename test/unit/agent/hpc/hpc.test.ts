import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { systemClock } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { HpcFacts } from '#runtime/agent/hpc/core/hpc-files.ts';
import { NO_MASK } from '#runtime/common/model/job/job-mask.ts';
import { Hpc } from '#runtime/agent/hpc/hpc.ts';

const UID = process.getuid?.() ?? 0;
const job = {
  pid: 4711,
  uid: UID,
  where: 0,
  goingTo: undefined,
  moves: 0,
  locked: false,
  mask: NO_MASK,
  hints: [],
  cantmove: [],
};

/** Runs the service in a temporary directory and records the actions that it triggers. */
class Files {
  readonly directory = path.join(mkdtempSync(path.join(tmpdir(), 'hpc-')), 'hpc');
  readonly done: unknown[] = [];
  readonly events: string[] = [];
  settings = { block: false, decaySeconds: 1, slowDecay: 938, fastDecay: 250, yard: 10_000 };
  jobs = [job];
  joined = true;
  readonly hpc: Hpc;

  constructor(t: ExecutionContext) {
    const sweep = (what: string) => async () => {
      this.done.push(what);
      return { moved: 2, stayed: [{ id: '1', pid: 9, command: 'awk', reason: 'cantmove: io_uring' }] };
    };
    this.hpc = new Hpc({
      directory: this.directory,
      open: () => createDirectory(this.directory),
      close: () => rmSync(this.directory, { recursive: true }),
      facts: () => (this.joined ? this.#facts() : undefined),
      actions: {
        change: (patch) => Object.assign(this.settings, patch),
        expel: sweep('expel'),
        bring: sweep('bring'),
        migrate: async (uid, pid, to) => {
          this.done.push({ uid, pid, to });
          if (to === 'n9') throw new PlumpError('PLUMP_USAGE', "no member is called 'n9'", { hint: 'look' });
        },
        steerTo: async (uid, pid, change) => void this.done.push({ uid, pid, ...change }),
      },
      publish: (type, text) => void this.events.push(`${type}: ${text}`),
      clock: systemClock(),
    });
    t.teardown(() => {
      this.hpc[Symbol.dispose]();
      rmSync(path.dirname(this.directory), { recursive: true });
    });
  }

  #facts(): HpcFacts {
    return { settings: this.settings, speed: 10_000, version: '7', nodes: [], jobs: this.jobs, guests: [] };
  }

  at(name: string): string {
    return path.join(this.directory, name);
  }

  text(name: string): string | undefined {
    return existsSync(this.at(name)) ? readFileSync(this.at(name), 'utf8') : undefined;
  }

  /** Polls until the condition holds. */
  async until(t: ExecutionContext, what: string, condition: () => boolean): Promise<void> {
    for (let i = 0; i < 500 && !condition(); i++) await wait(20);
    t.true(condition(), `${what}: ${JSON.stringify([this.done, this.events])}`);
  }
}

/** Creates the directory with a leftover from a killed agent. */
function createDirectory(directory: string): void {
  mkdirSync(path.join(directory, '99'), { recursive: true });
}

test('the files are kept current, have the right owners and modes, and disappear when the member leaves', async (t) => {
  const files = new Files(t);
  await files.until(t, 'the files appear', () => files.text('4711/lock') !== undefined);
  t.deepEqual(readdirSync(files.directory).toSorted(), ['4711', 'admin', 'decay']);
  t.is(statSync(files.at('4711')).mode & 0o7777, 0o755);
  t.is(statSync(files.at('4711/lock')).mode & 0o7777, 0o644);
  t.is(statSync(files.at('4711/lock')).uid, UID);
  t.is(statSync(files.at('4711/where')).mode & 0o7777, 0o444);
  const before = statSync(files.at('4711/nmigs')).mtimeMs;
  files.jobs = [{ ...job, where: 258 }];
  await files.until(t, 'a value changes', () => files.text('4711/where') === '258\n');
  t.is(statSync(files.at('4711/nmigs')).mtimeMs, before, 'an unchanged file is not rewritten');
  files.jobs = [];
  await files.until(t, 'a job ends', () => !existsSync(files.at('4711')));
  files.joined = false;
  await files.until(t, 'the member leaves', () => !existsSync(files.directory));
  files.joined = true;
  await files.until(t, 'the files reappear', () => files.text('admin/block') === '0\n');
});

test('a write triggers the same action as the corresponding command', async (t) => {
  const files = new Files(t);
  await files.until(t, 'the files appear', () => files.text('4711/lock') !== undefined);
  writeFileSync(files.at('admin/block'), '1\n');
  await files.until(t, 'block', () => files.settings.block);
  writeFileSync(files.at('admin/bring'), '1');
  await files.until(t, 'bring', () => files.done.includes('bring'));
  await files.until(t, 'the result is published', () =>
    files.events.some((event) => event.includes('admin/bring: 2 moved; 9 awk stays: cantmove: io_uring')),
  );
  await files.until(t, 'the file is restored', () => files.text('admin/bring') === '0\n');
  writeFileSync(files.at('4711/goto'), '258\n');
  await files.until(t, 'goto', () => JSON.stringify(files.done).includes('"to":"258"'));
  t.deepEqual(files.done.at(-1), { uid: UID, pid: 4711, to: '258' });
  await files.until(t, 'the file is empty again', () => files.text('4711/goto') === '');
  writeFileSync(files.at('4711/lock'), '1\n');
  await files.until(t, 'lock', () => JSON.stringify(files.done).includes('"locked":true'));
  t.deepEqual(
    files.events.filter((event) => event.startsWith('hpc.refused')),
    [],
  );
});

test('an invalid write is reverted and published, at most once a second', async (t) => {
  const files = new Files(t);
  await files.until(t, 'the files appear', () => files.text('4711/lock') !== undefined);
  writeFileSync(files.at('admin/block'), 'per\u001b[2Jhaps\n');
  await files.until(t, 'the refusal is published', () =>
    files.events.includes(`hpc.refused: ${files.at('admin/block')}: 'per [2Jhaps' is neither 0 nor 1`),
  );
  await files.until(t, 'the file is restored', () => files.text('admin/block') === '0\n');
  t.false(files.settings.block);
  writeFileSync(files.at('4711/goto'), 'n9\n');
  await files.until(t, 'the refused migration is published', () =>
    files.events.some((event) => event.endsWith("goto: no member is called 'n9' (look)")),
  );
  // Old scripts stopped openMosix this way, because root can write to a read-only file.
  chmodSync(files.at('admin/mospe'), 0o644);
  const number = files.text('admin/mospe');
  writeFileSync(files.at('admin/mospe'), '0\n');
  await files.until(t, 'the event explains how to leave', () =>
    files.events.some((event) =>
      event.endsWith("the member number is assigned automatically ('plumpos leave' takes it out of the cluster)"),
    ),
  );
  await files.until(t, 'the number is restored', () => files.text('admin/mospe') === number);
  writeFileSync(files.at('4711/lock'), 'x'.repeat(100_000));
  await files.until(t, 'an oversized value is ignored', () => files.text('4711/lock') === '0\n');
  writeFileSync(files.at('admin/stay'), '');
  await files.until(t, 'an emptied file is restored', () => files.text('admin/stay') === '0\n');
  rmSync(files.at('admin'), { recursive: true });
  await files.until(
    t,
    'a deleted directory is restored',
    () => files.text('admin/stay') === '0\n' && files.text('admin/speed') === '10000\n',
  );
  for (let i = 0; i < 20; i++) {
    appendFileSync(files.at('decay/slow'), `${i}\n`);
    await wait(30);
  }
  await files.until(t, 'the file is restored', () => files.text('decay/slow') === '0\n');
  const refusals = files.events.filter((event) => event.includes('decay/slow'));
  t.true(refusals.length >= 1 && refusals.length < 10, refusals.join('\n'));
  if (UID !== 0) return;
  appendFileSync(files.at('4711/where'), '7\n');
  await files.until(t, 'a write by root to a read-only file is reverted', () => files.text('4711/where') === '0\n');
});

test('writing the same value again repeats the action', async (t) => {
  const files = new Files(t);
  await files.until(t, 'the files appear', () => files.text('admin/bring') !== undefined);
  Object.assign(files.settings, { brought: true });
  for (let times = 1; times <= 2; times++) {
    writeFileSync(files.at('admin/bring'), '1\n');
    await files.until(t, 'the action ran', () => files.done.length === times);
    await files.until(t, 'the file is restored', () => files.text('admin/bring') === '1\n');
    await wait(100);
  }
  t.deepEqual(files.done, ['bring', 'bring']);
});
