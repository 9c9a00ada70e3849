// Injects faults into a lab from outside its machines, and recovers from them.

import { faultyAgents, KILL_RELAY, killAgent } from '../../lab/agents.ts';
import type { LabUnderTest } from '../../lab/lab.ts';
import { type Blow, MACHINES, type Store } from './trial.ts';

const ALIVE = MACHINES.map((name) => `${name} alive`);
/** A generous limit, because emulated machines can be very slow. */
const SETTLE_SECONDS = 300;

/**
 * Shell scripts that fill each store, with about 1 GB at most. Memory is filled down to the host's reserve
 * (jobs/host/core/host-rules.ts).
 */
const FILL: Readonly<Record<Store, string>> = {
  run: 'dd if=/dev/zero of=/run/full bs=64k count=16384',
  images: 'for folder in /run/plumpos/guests/*/img; do dd if=/dev/zero of=$folder/full bs=64k count=16384; done',
  memory: [
    // Use ramfs: with tmpfs the kernel would keep swapping and finally kill the shell.
    'mkdir -p /tmp/full && mount -t ramfs full /tmp/full; i=0',
    "while [ $(awk '/^MemAvailable/ { print $2 }' /proc/meminfo) -gt 50000 ] && [ $((i += 1)) -lt 600 ]",
    'do dd if=/dev/zero of=/tmp/full/$i bs=1M count=2; done',
  ].join('; '),
};
const EMPTY = 'rm -f /run/full /run/plumpos/guests/*/img/full; umount /tmp/full; true';

/** Installs agents with fault injection on all machines, and waits until the members see each other again. */
export async function agentsThatFail(lab: LabUnderTest): Promise<void> {
  await faultyAgents(lab, MACHINES);
  await settled(lab);
}

export async function strike(lab: LabUnderTest, blow: Blow): Promise<void> {
  if (blow.kind === 'agent') await lab.on(blow.machine, 'sh', '-c', killAgent(blow.machine === 'head'));
  else if (blow.kind === 'relay') await lab.on(blow.machine, 'sh', '-c', KILL_RELAY);
  else if (blow.kind === 'power') await lab.ok('kill', blow.machine);
  else if (blow.kind === 'reboot') await lab.exec(blow.machine, ['systemctl', 'reboot']);
  else if (blow.kind === 'cut') await lab.ok('cut', ...blow.of.filter((name) => name !== undefined));
  else if (blow.kind === 'full')
    await lab.on(blow.machine, 'sh', '-c', `{ ${FILL[blow.store]}; } >/dev/null 2>&1; true`);
  else throw new Error(`${blow.kind} cannot be injected from outside the machine`);
}

/** Ends a fault and waits until all members see each other. */
export async function overcome(lab: LabUnderTest, blow: Blow): Promise<void> {
  if (blow.kind === 'power' || blow.kind === 'reboot') {
    await lab.until(
      () => lab.list(),
      (machines) => machines.some(({ name, state }) => name === blow.machine && state === 'off'),
    );
    await lab.ok('start', blow.machine);
    await faultyAgents(lab, [blow.machine]);
    // The head does not notice so short an absence, and still lists the member as alive.
    const statesThere = () => lab.states(blow.machine).catch(() => []);
    await lab.until(statesThere, (seen) => seen.join() === ALIVE.join(), SETTLE_SECONDS);
  } else if (blow.kind === 'cut') {
    await lab.pause(blow.seconds * 1000);
    await lab.ok('mend');
  } else if (blow.kind === 'full') {
    await lab.pause(blow.seconds * 1000);
    await lab.on(blow.machine, 'sh', '-c', `{ ${EMPTY}; } 2>/dev/null`);
  }
  await settled(lab);
}

/** Waits until the head sees all members as alive. @throws on timeout */
export async function settled(lab: LabUnderTest): Promise<void> {
  // An agent that was just killed does not answer yet.
  const readStates = () => lab.states('head').catch(() => ['nobody answers']);
  const states = await lab.poll(readStates, (seen) => seen.join() === ALIVE.join(), SETTLE_SECONDS);
  if (states.join() !== ALIVE.join()) throw new Error(`the members did not all become alive: ${states.join(', ')}`);
}
