// The input devices, with FIFOs in their place, and the watchdog of frozen guests.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as wait } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { InputDevices } from '#runtime/policy/pools/linux/input-devices.ts';

const [EV_SYN, EV_KEY, EV_REL, EV_ABS, EV_LED] = [0, 1, 2, 3, 0x11];
/** The event types of real devices, as sysfs shows them. */
const TYPES = { keyboard: '120013', mouse: '17', powerButton: '3', accelerometer: '9' };

function scratch(t: ExecutionContext): string {
  const directory = mkdtempSync(`${tmpdir()}/pools-`);
  t.teardown(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Adds a device, and returns a function that makes it report an event of a type. */
function plug(root: string, name: string, types: string): (type: number) => void {
  const [capabilities, device] = [`${root}/sys/class/input/${name}/device/capabilities`, `${root}/dev/input/${name}`];
  for (const directory of [capabilities, `${root}/dev/input`]) mkdirSync(directory, { recursive: true });
  writeFileSync(`${capabilities}/ev`, `${types}\n`);
  execFileSync('mkfifo', [device]);
  return (type) => {
    const events = Buffer.alloc(48);
    events.writeUInt16LE(type, 16);
    events.writeUInt16LE(EV_SYN, 40);
    writeFileSync(device, events, { flag: 'r+' });
  };
}

test('keys and movements count as use, and LEDs, power buttons and accelerometers do not', (t) => {
  const root = scratch(t);
  const [keyboard, mouse, power, sensor] = Object.values(TYPES).map((types, n) => plug(root, `event${n}`, types));
  using input = new InputDevices(root);
  keyboard?.(EV_LED);
  power?.(EV_KEY);
  sensor?.(EV_ABS);
  t.false(input.wasUsed());
  keyboard?.(EV_KEY);
  t.deepEqual([input.wasUsed(), input.wasUsed()], [true, false]);
  mouse?.(EV_REL);
  t.true(input.wasUsed());
});

test('a keyboard that is plugged in later counts, and one that is unplugged does not', (t) => {
  const root = scratch(t);
  using input = new InputDevices(root);
  t.false(input.wasUsed());
  const keyboard = plug(root, 'event7', TYPES.keyboard);
  t.deepEqual([input.wasUsed(), input.wasUsed()], [true, false]);
  keyboard(EV_KEY);
  t.true(input.wasUsed());
  rmSync(`${root}/dev/input/event7`);
  t.false(input.wasUsed());
});

test('the watchdog thaws the frozen guests of a killed agent, and no copy that a migration froze', async (t) => {
  const root = scratch(t);
  for (const name of ['held', 'dumped']) {
    for (const parent of ['guests', 'cgroups']) mkdirSync(`${root}/${parent}/${name}`, { recursive: true });
    writeFileSync(`${root}/cgroups/${name}/cgroup.freeze`, '1\n');
  }
  symlinkSync(`${root}/cgroups/held`, `${root}/guests/held/frozen`);
  const agent = `import { startThawWatchdog } from '${import.meta.resolve('#runtime/policy/pools/linux/thaw-watchdog.ts')}';
    startThawWatchdog('${root}/guests', () => {});
    process.kill(process.pid, 'SIGKILL');`;
  t.is(spawnSync(process.execPath, ['--input-type=module', '-e', agent]).signal, 'SIGKILL');
  while (existsSync(`${root}/guests/held/frozen`)) await wait(20);
  const states = ['held', 'dumped'].map((name) => readFileSync(`${root}/cgroups/${name}/cgroup.freeze`, 'utf8'));
  t.deepEqual(states, ['0\n', '1\n']);
});
