// A test rig for the DHCP state machine, with a virtual clock and no network.
import { DhcpMachine, type Lease } from '#runtime/network/nic/core/machine.ts';
import type { DhcpRequest, LeaseTerms } from '#runtime/common/model/net/dhcp.ts';
import { VirtualClock } from '../common/virtual-clock.ts';

const MAC = '02:00:00:00:00:01';
const TERMS: LeaseTerms = {
  address: '10.0.0.7',
  prefix: 24,
  server: '10.0.0.1',
  leaseSeconds: 1000,
  t1: 500,
  t2: 875,
  routes: [],
  dns: [],
  ntp: [],
};

/** Records all outputs of a DHCP state machine, and lets the test play the server. */
export class DhcpRig {
  readonly clock = new VirtualClock();
  readonly sent: (DhcpRequest & { to: string; at: number })[] = [];
  readonly outputs: string[] = [];
  lease: Lease | undefined;
  awaits = false;
  #seed = 0.1;
  readonly machine = new DhcpMachine({
    clock: this.clock,
    random: () => (this.#seed = (this.#seed + 0.37) % 1),
    mac: MAC,
    hostname: 'n1',
    output: {
      send: (message, to) => this.sent.push({ ...message, to, at: this.clock.now() / 1000 }),
      probe: (address) => this.outputs.push(`probe ${address}`),
      awaits: (answers) => void (this.awaits = answers),
      bound: (lease, renewed) => {
        this.lease = lease;
        this.outputs.push(renewed ? 'renewed' : `bound ${lease.address}`);
      },
      lost: (_, why) => {
        this.lease = undefined;
        this.outputs.push(`lost ${why}`);
      },
      report: (what, detail) => this.outputs.push(`${what} ${detail}`.trim()),
    },
  });

  get last(): DhcpRequest & { to: string } {
    const last = this.sent.at(-1);
    if (!last) throw new Error('nothing was sent');
    return last;
  }

  kinds(): string[] {
    return this.sent.map(({ kind }) => kind);
  }

  answer(kind: 'offer' | 'ack', change: Partial<LeaseTerms> = {}, over: { xid?: number; mac?: string } = {}): void {
    this.machine.input({ kind, xid: this.last.xid, mac: MAC, terms: { ...TERMS, ...change }, ...over });
  }

  nak(server = TERMS.server): void {
    this.machine.input({ kind: 'nak', xid: this.last.xid, mac: MAC, server, reason: 'wrong network' });
  }

  /** Runs the whole exchange up to an active lease. */
  bind(change: Partial<LeaseTerms> = {}): void {
    this.machine.start();
    this.clock.pass(0);
    this.answer('offer', change);
    this.answer('ack', change);
    this.machine.probed(change.address ?? TERMS.address, false);
  }
}
