// Handles the control requests of a running lab.

import { PlumpError } from '#runtime/common/base/errors.ts';
import { FRAME } from '../frames.ts';
import { type LinkLimits, parseLinkLimits } from '../room/link-limits.ts';
import type { Machine, MachineState } from '../room/machine.ts';
import type { Lab } from '../room/room.ts';
import { waitForConvergence } from '../room/settled.ts';
import type { Pc } from '../types.ts';
import { attachConsole, attachProgram } from './attach.ts';
import type { LabRequest, RequestOf, RequestVerb } from './requests.ts';
import type { Wire } from './wire.ts';

/** One machine as `plumpos lab list` shows it. */
export interface MachineView {
  readonly name: string;
  readonly kind: 'node' | 'head';
  readonly state: MachineState;
  readonly macs: readonly string[];
  /** The addresses that the lab's DHCP server reserves for the machine. */
  readonly addresses: readonly string[];
  readonly speed: number;
  /** The fault that `lab cut` injected. */
  readonly fault?: Machine['fault'];
  /** The limits that `lab link` has set. */
  readonly link?: LinkLimits;
  /** Seconds from the last power-on until the machine was up and had joined. */
  readonly upAfter?: number;
  /** The PID of its QEMU process or, in a native lab, of its init. */
  readonly pid?: number;
}

const CONVERGE_TIMEOUT_MS = 120_000;
const READY_MS = 60_000;

type Handlers = { [V in Exclude<RequestVerb, 'down'>]: (request: RequestOf<V>, wire: Wire) => Promise<unknown> };

/** Returns the handler for every request except `down`. */
export function labRequestHandler(
  lab: Lab,
  signal: AbortSignal,
): (request: LabRequest, wire: Wire) => Promise<unknown> {
  const machines = (names: readonly string[]) => names.map((name) => lab.machine(name));
  const views = (selected: readonly Machine[]) => selected.map(viewOf);
  const applyTo = async (names: readonly string[], change: (machine: Machine) => Promise<unknown>) => {
    const selected = machines(names);
    await Promise.all(selected.map(change));
    return views(selected);
  };
  const handlers: Handlers = {
    list: async () => views(lab.machines),
    add: async (addition) => {
      const added = await lab.add(addition);
      await waitForConvergence(lab, CONVERGE_TIMEOUT_MS, signal);
      return views(added);
    },
    exec: async ({ name, argv, tty, seconds }, wire) => {
      const { channel } = await vmOf(lab, name);
      await channel.ready(AbortSignal.any([wire.closed, AbortSignal.timeout(READY_MS)]));
      const onStderr = (chunk: Buffer) => void wire.send(FRAME.stderr, chunk);
      const attached = attachProgram(channel.start(argv, { tty, onStderr }), wire, seconds);
      await (name === 'room' ? attached : attached.catch((error) => lab.machine(name).explainLoss(error)));
    },
    console: async ({ name }, wire) => attachConsole(await vmOf(lab, name), wire),
    cut: async ({ name, other, carrier }) => {
      const [first, second] = [machines(name.split(',')), machines(other === '' ? [] : other.split(','))];
      if (other === '') await Promise.all(first.map((machine) => lab.cut(machine, carrier)));
      else await lab.cutBetween(first, second);
      return views([...first, ...second]);
    },
    mend: async () => {
      await lab.mend();
      return views(lab.machines);
    },
    speed: ({ names, fraction }) => applyTo(names, (machine) => machine.setSpeed(fraction)),
    link: async ({ names, limits }) => {
      const selected = machines(names);
      for (const machine of selected) await lab.limitLink(machine, parseLinkLimits(limits));
      return views(selected);
    },
    kill: ({ names }) => applyTo(names, (machine) => machine.kill()),
    off: ({ names }) => applyTo(names, (machine) => machine.off()),
    start: async ({ names }) => {
      const selected = machines(names);
      await lab.start(selected);
      await waitForConvergence(lab, CONVERGE_TIMEOUT_MS, signal);
      return views(selected);
    },
  };
  return (request, wire) => {
    if (request.verb === 'down') throw new PlumpError('PLUMP_LAB', 'only the lab process handles a down request');
    return (handlers[request.verb] as (request: LabRequest, wire: Wire) => Promise<unknown>)(request, wire);
  };
}

/** The name `room` selects the lab's DHCP server, so that it can be inspected like any machine. */
async function vmOf(lab: Lab, name: string): Promise<Pc> {
  return name === 'room' ? await lab.infra : lab.machine(name).requirePower();
}

export function viewOf(machine: Machine): MachineView {
  const { name, state, seat, speed, fault, link, upAfter, pid } = machine;
  return {
    name,
    kind: seat.kind,
    state,
    macs: seat.cards.map(({ mac }) => mac),
    addresses: seat.cards.flatMap(({ address }) => address ?? []),
    speed,
    ...(fault === undefined ? {} : { fault }),
    ...(link === undefined ? {} : { link }),
    ...(upAfter === undefined ? {} : { upAfter }),
    ...(pid === undefined ? {} : { pid }),
  };
}
