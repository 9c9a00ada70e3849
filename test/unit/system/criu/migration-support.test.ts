import test from 'ava';
import type { InstalledCriu } from '#runtime/system/criu/installed.ts';
import { MigrationSupport } from '#runtime/system/criu/migration-support.ts';
import type { ProbeResult } from '#runtime/system/criu/probe.ts';
import { unmetCriuNeed } from '#runtime/common/model/criu-versions.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const OLD: InstalledCriu = { program: '/old/criu', version: '4.1.1', bytes: 1 };
const NEW: InstalledCriu = { program: '/new/criu', version: '4.2.1', bytes: 2 };
const WORKS: ProbeResult = { outcome: 'works' };
const FAILS: ProbeResult = { outcome: 'fails', reason: 'the test dump failed' };
const TIMEOUT: ProbeResult = { outcome: 'inconclusive', reason: 'the test timed out or was killed' };
const HOUR_MS = 3_600_000;

/** Creates the support of one agent run. The probe gives `results` in order, and `disk` outlives the agent. */
function agent(kernel: string, installed: InstalledCriu[], results: ProbeResult[], disk: string[] = []) {
  const clock = new VirtualClock();
  const calls: string[] = [];
  const changes: string[] = [];
  const support = new MigrationSupport({
    installed,
    machine: { kernel, build: '#1', cpuFlags: [] },
    clock,
    probe: async ({ version }) => {
      calls.push(`probe ${version}`);
      return results.shift() ?? FAILS;
    },
    warmUp: async ({ version }) => void calls.push(`warm up ${version}`),
    store: { read: () => disk.at(-1), write: (text) => void disk.push(text) },
  });
  support.onChange(({ state }) => void changes.push(state));
  return { support, clock, calls, changes, disk };
}

test('the table names the CRIU version that a kernel or CPU needs', (t) => {
  t.is(unmetCriuNeed('3.17.1', '6.12.95+deb13-amd64'), undefined);
  t.is(unmetCriuNeed('4.0', '6.13.0'), 'Linux 6.13.0 needs CRIU 4.1 or later');
  t.is(unmetCriuNeed('4.1.1', '6.15.9'), undefined);
  t.is(unmetCriuNeed('4.1.1-1', '6.16-rc1'), 'Linux 6.16-rc1 needs CRIU 4.2 or later');
  t.is(unmetCriuNeed('3.17.1', '7.0.0'), 'Linux 7.0.0 needs CRIU 4.2 or later');
  t.is(unmetCriuNeed('4.2', '7.0.14'), undefined);
  t.is(unmetCriuNeed('4.2-1', '7.1-rc1'), 'Linux 7.1-rc1 needs CRIU 4.2.1 or later');
  t.is(unmetCriuNeed('4.1.9', '7.3.8+deb13-amd64'), 'Linux 7.3.8+deb13-amd64 needs CRIU 4.2.1 or later');
  t.is(unmetCriuNeed('4.2.1-1', '7.3.8+deb13-amd64'), undefined);
  t.is(unmetCriuNeed('4.10', '7.3.0'), undefined);
  t.is(unmetCriuNeed('3.17.1', '6.1.0', ['amx_tile']), 'a CPU with AMX needs CRIU 3.19 or later');
  t.is(unmetCriuNeed('3.19', '6.1.0', ['amx_tile']), undefined);
});

test('a head uses the CRIU of the nodes unless its kernel needs the newer one', async (t) => {
  for (const [kernel, expected] of [
    ['6.12.0', OLD],
    ['6.17.0', NEW],
  ] as const) {
    const { support, calls } = agent(kernel, [OLD, NEW], [WORKS]);
    t.deepEqual(support.status, { state: 'untested', criu: expected.version });
    await support.start();
    t.deepEqual(support.status, { state: 'works', criu: expected.version });
    t.is(support.program, expected.program);
    t.deepEqual(calls, [`probe ${expected.version}`]);
  }
});

test('the test overrules the table in both directions', async (t) => {
  const backported = agent('6.12.0', [OLD, NEW], [FAILS, WORKS]).support;
  await backported.start();
  t.is(backported.program, NEW.program);
  const patched = agent('6.17.0', [OLD], [WORKS]).support;
  t.is(patched.usableVersion, '');
  await patched.start();
  t.is(patched.usableVersion, '4.1.1');
});

test('a failure is reported once with its cause, is not stored, and ends when a later test passes', async (t) => {
  const { support, clock, changes, disk } = agent('6.17.0', [OLD], [FAILS, FAILS, WORKS]);
  await support.start();
  t.is(
    support.status.reason,
    'has CRIU 4.1.1, which does not work there: Linux 6.17.0 needs CRIU 4.2 or later; the test dump failed',
  );
  t.is(support.usableVersion, '');
  t.deepEqual(disk, []);
  await clock.passGently(HOUR_MS);
  t.deepEqual(changes, ['fails', 'works']);
});

test('a timeout does not stop migration, and the test is repeated', async (t) => {
  const { support, clock, changes, disk } = agent('6.12.0', [OLD, NEW], [TIMEOUT, TIMEOUT, WORKS]);
  await support.start();
  t.is(support.usableVersion, '4.1.1');
  t.deepEqual(disk, []);
  await clock.passGently(HOUR_MS);
  t.deepEqual(changes, ['works']);
  t.is(support.program, OLD.program);
});

test('a success is remembered until the kernel or the binary changes', async (t) => {
  const first = agent('6.12.0', [OLD, NEW], [FAILS, WORKS]);
  await first.support.start();
  const callsAfterRestart = async (kernel: string, installed: InstalledCriu[]) => {
    const { support, calls } = agent(kernel, installed, [WORKS], [...first.disk]);
    await support.start();
    return calls;
  };
  t.deepEqual(await callsAfterRestart('6.12.0', [OLD, NEW]), ['warm up 4.2.1']);
  t.deepEqual(await callsAfterRestart('6.12.1', [OLD, NEW]), ['probe 4.1.1']);
  t.deepEqual(await callsAfterRestart('6.12.0', [OLD, { ...NEW, bytes: 3 }]), ['probe 4.1.1']);
});

test('a member without CRIU says so and runs no test', async (t) => {
  const { support, calls } = agent('6.12.0', [], []);
  await support.start();
  t.regex(support.status.reason ?? '', /^has no CRIU/);
  t.deepEqual(calls, []);
});
