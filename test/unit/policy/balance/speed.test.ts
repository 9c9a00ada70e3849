import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { sleep } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { MeasuredSpeed } from '#runtime/common/model/cpu/speed.ts';
import { SettingsFile } from '#runtime/policy/settings/job-settings.ts';
import { Speed } from '#runtime/policy/balance/speed.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

const measured = (speed: number): MeasuredSpeed => ({ speed, integer: speed, float: speed, alone: speed });

/** A machine that can be rebooted and whose agent can be restarted. */
class Machine {
  readonly directory: string;
  readonly settings: SettingsFile;
  readonly clock = new VirtualClock();
  readonly events: string[] = [];
  /** When each measurement started. */
  readonly measurements: number[] = [];
  boot = 'first';
  /** The result of the next measurement; undefined makes it fail. */
  result: number | undefined = 7000;
  /** How long a measurement takes. */
  durationMs = 0;
  /** One CPU is busy from boot until this time. */
  busyUntilMs = 0;
  /** The clock rate during a measurement, and that of the busy CPUs now. */
  measuredClock: number | undefined;
  busyClock: number | undefined;

  constructor(t: ExecutionContext) {
    this.directory = folderWith(t, []);
    this.settings = new SettingsFile(path.join(this.directory, 'settings.json'), {});
  }

  agent(random = () => 0.5): Speed {
    const { boot, settings, clock } = this;
    return new Speed({
      file: path.join(this.directory, 'speed.json'),
      boot,
      settings,
      clock,
      random,
      measure: async () => ({
        ...(await this.#measure()),
        ...(this.measuredClock && { clockPercent: this.measuredClock }),
      }),
      busyClockPercent: () => this.busyClock,
      cpuMs: () => Math.min(clock.now(), this.busyUntilMs) + 0.1 * clock.now(),
      publish: (type) => this.events.push(type),
    });
  }

  async startedAgent(random?: () => number): Promise<Speed> {
    const speed = this.agent(random);
    await speed.begin();
    return speed;
  }

  async #measure(): Promise<MeasuredSpeed> {
    this.measurements.push(this.clock.now());
    if (this.durationMs > 0) await sleep(this.clock, this.durationMs);
    if (this.result === undefined) throw new PlumpError('PLUMP_BUSY', 'too busy');
    return measured(this.result);
  }
}

test('a machine has the reference speed until it is measured', async (t) => {
  const machine = new Machine(t);
  const speed = machine.agent();
  t.deepEqual(speed.view(), { speed: 10_000 });
  t.is(speed.known(), undefined, 'the balancer does not start on a guess');
  await speed.begin();
  t.is(speed.known(), 7000);
  t.deepEqual(speed.view(), { speed: 7000, measured: measured(7000) });
  t.deepEqual(machine.events, ['speed.measured']);
});

test('a restarted agent reuses the speed; after a reboot the old speed applies until it is measured', async (t) => {
  const machine = new Machine(t);
  await machine.startedAgent();
  t.is((await machine.startedAgent()).speed(), 7000);
  t.is(machine.measurements.length, 1);
  Object.assign(machine, { boot: 'second', result: 6000 });
  const booted = machine.agent();
  t.is(booted.speed(), 7000);
  await booted.begin();
  t.is(booted.speed(), 6000);
});

test('a speed set by the user overrides the measurement until tune', async (t) => {
  const machine = new Machine(t);
  machine.settings.set({ speed: 1234 });
  const speed = await machine.startedAgent();
  await machine.clock.passGently(DAY_MS);
  t.like(speed.view(), { speed: 1234, set: 1234 });
  t.is(machine.measurements.length, 0, 'no CPU time is spent on a result that would not be used');
  t.deepEqual(await speed.tune(), { speed: 7000, measured: measured(7000) });
  t.is(machine.agent().speed(), 7000);
});

test('a failed measurement is an event at boot and an error for tune', async (t) => {
  const machine = new Machine(t);
  machine.result = undefined;
  t.is((await machine.startedAgent()).speed(), 10_000);
  t.deepEqual(machine.events, ['speed.unknown']);
  machine.settings.set({ speed: 1234 });
  await t.throwsAsync(machine.agent().tune(), { code: 'PLUMP_BUSY' });
  t.is(machine.agent().speed(), 1234);
});

test('concurrent callers share one measurement, and a damaged file is ignored', async (t) => {
  const machine = new Machine(t);
  writeFileSync(path.join(machine.directory, 'speed.json'), '{"boot":"first","measured":{"speed":0}}');
  const speed = machine.agent();
  await Promise.all([speed.begin(), speed.tune()]);
  t.is(machine.measurements.length, 1);
  t.deepEqual(machine.events, ['speed.measured']);
  t.is(speed.speed(), 7000);
});

test('a speed stored by 7.0.0-alpha.1 loads, and corrects itself if a busy host made it too low', async (t) => {
  const machine = new Machine(t);
  const stored = '{"boot":"first","measured":{"speed":162,"integer":300,"float":87,"alone":162}}';
  writeFileSync(path.join(machine.directory, 'speed.json'), stored);
  machine.result = 398;
  const speed = await machine.startedAgent();
  t.is(speed.known(), 162);
  await machine.clock.passGently(2 * MINUTE_MS);
  t.is(speed.known(), 398);
  machine.result = 1000;
  await machine.clock.passGently(2 * MINUTE_MS);
  t.is(speed.known(), 1000);
  t.is(machine.agent().speed(), 1000, 'the correction is stored');
  t.deepEqual(machine.events, ['speed.measured', 'speed.measured']);
});

test('a lower, barely higher or failed repetition changes nothing; tune can lower the speed', async (t) => {
  const machine = new Machine(t);
  const speed = await machine.startedAgent();
  for (const result of [undefined, 7200, 3000]) {
    machine.result = result;
    await machine.clock.passGently(DAY_MS);
    t.is(speed.speed(), 7000);
  }
  t.deepEqual(machine.events, ['speed.measured']);
  t.is((await speed.tune()).speed, 3000);
});

test('a measurement that failed at boot is retried, and replaces the speed of an earlier boot', async (t) => {
  const machine = new Machine(t);
  (await machine.startedAgent())[Symbol.dispose]();
  Object.assign(machine, { boot: 'second', result: undefined });
  const speed = await machine.startedAgent();
  await machine.clock.passGently(2 * MINUTE_MS);
  machine.result = 2000;
  await machine.clock.passGently(2 * MINUTE_MS);
  t.is(speed.speed(), 2000);
});

test('repetitions become rare, and end when the agent stops', async (t) => {
  const machine = new Machine(t);
  const speed = await machine.startedAgent();
  await machine.clock.passGently(DAY_MS);
  speed[Symbol.dispose]();
  await machine.clock.passGently(DAY_MS);
  const minutes = machine.measurements.map((ms) => Math.floor(ms / MINUTE_MS));
  t.deepEqual(minutes, [0, 1, 3, 7, 15, 31, 63, 127, 255, 495, 735, 975, 1216]);
});

test('machines that booted together do not repeat the measurement at the same time', async (t) => {
  const times: number[] = [];
  for (const random of [0.1, 0.9]) {
    const machine = new Machine(t);
    await machine.startedAgent(() => random);
    await machine.clock.passGently(2 * MINUTE_MS);
    times.push(machine.measurements[1] ?? Number.NaN);
  }
  t.true(Math.max(...times) - Math.min(...times) > 15_000, times.join(', '));
});

test('a busy machine is not measured again until it is idle', async (t) => {
  const machine = new Machine(t);
  machine.busyUntilMs = 60 * MINUTE_MS;
  const speed = await machine.startedAgent();
  machine.result = 9000;
  await machine.clock.passGently(60 * MINUTE_MS);
  t.is(machine.measurements.length, 1);
  await machine.clock.passGently(10_000);
  t.is(speed.speed(), 9000);
});

test('a repetition is reported to the load meter, and a speed set while it runs is kept', async (t) => {
  const machine = new Machine(t);
  const speed = await machine.startedAgent();
  Object.assign(machine, { durationMs: 2000, result: 9000 });
  await machine.clock.passGently(66_000);
  t.is(speed.measuringUntilMs(), Number.POSITIVE_INFINITY);
  t.is(speed.known(), 7000, 'the balancer keeps working meanwhile');
  machine.settings.set({ speed: 1234 });
  await machine.clock.passGently(10_000);
  t.is(speed.measuringUntilMs(), 67_000);
  t.like(speed.view(), { speed: 1234, measured: measured(9000) });
});

test('the speed follows a clock that stays low under load, recovers afterwards, and yields to setspeed', async (t) => {
  const machine = new Machine(t);
  machine.measuredClock = 80;
  machine.busyUntilMs = DAY_MS;
  using speed = await machine.startedAgent();
  const after = async (seconds: number, clockAt: (second: number) => number | undefined) => {
    for (let second = 0; second < seconds; second++) {
      machine.busyClock = clockAt(second);
      await machine.clock.passGently(1000);
      speed.followClock();
    }
    return speed.speed();
  };
  t.is(await after(100, (second) => (second % 2 === 0 ? 72 : 85)), 7000);
  const hot = await after(100, () => 40);
  t.true(hot >= 3500 && hot < 3900, `${hot}`);
  t.deepEqual(machine.events, ['speed.measured', 'speed.throttled']);
  machine.settings.set({ speed: 9000 });
  t.is(speed.speed(), 9000);
  machine.settings.set({ speed: undefined });
  t.is(await after(400, () => undefined), 7000);
});
