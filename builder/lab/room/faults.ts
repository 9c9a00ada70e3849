// Injects and removes network faults on lab machines.

import { setTimeout as wait } from 'node:timers/promises';
import type { Machine } from './machine.ts';
import type { Lab } from './room.ts';

/** Disconnects a machine. With `carrier` its NICs lose their link; otherwise the switch silently drops its frames. */
export async function cutOff(machine: Machine, carrier: boolean): Promise<void> {
  if (carrier) await setLinks(machine, false);
  else for (const port of machine.ports) port.fault({ cut: true });
  machine.fault = carrier ? 'unplugged' : 'cut';
}

/** Undoes every cut. The loss and the delay that the lab was started with remain. */
export async function clearFaults(lab: Lab): Promise<void> {
  lab.network.restorePairs();
  for (const machine of lab.machines) {
    for (const port of machine.ports) port.fault({ cut: false });
    if (machine.state !== 'off') await setLinks(machine, true);
    machine.fault = undefined;
  }
}

async function setLinks(machine: Machine, up: boolean): Promise<void> {
  for (const i of machine.ports.keys()) await machine.vm.qmp.execute('set_link', { name: `nic${i}`, up });
  // The driver learns of the change by an interrupt. Give it time before the next command reaches the VM.
  await wait(100);
}
