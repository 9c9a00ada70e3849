// Tracks the single IPv4 address of a NIC and applies each change to the kernel.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import type { DhcpRoute, LeaseTerms } from '../../common/model/net/dhcp.ts';
import { readAddresses, removeAddress, type KernelAddress, setAddress } from './linux/addresses.ts';
import type { RunCommand } from '../../system/linux/process/run-command.ts';

/** An address with its routes and lifetime. */
export interface AssignedAddress {
  readonly address: string;
  readonly prefix: number;
  readonly routes: readonly DhcpRoute[];
  /** The clock time in ms at which the address expires. */
  readonly ends: number;
  readonly mtu?: number;
  /** For a lease: the DHCP client that obtained it. `terms` holds all its terms. */
  readonly engine?: 'plumpos' | 'udhcpc';
  readonly terms?: LeaseTerms;
}

export interface NicAddressDeps {
  readonly nic: string;
  /** The metric of the NIC's routes. The lowest metric wins. */
  readonly metric: number;
  readonly run: RunCommand;
  readonly clock: Clock;
  readonly log: Log;
  /** Called after each change has been applied to the kernel. */
  onChange(): void;
}

/** Keeps the kernel's address for a NIC equal to {@link NicAddress.current}. */
export class NicAddress {
  readonly #deps: NicAddressDeps;
  #current: AssignedAddress | undefined;
  /** Addresses left by a previous agent. They stay until we know which one is ours. */
  #inherited: readonly KernelAddress[] = [];
  /** Serialises the changes to the kernel. */
  #pending: Promise<unknown> = Promise.resolve();

  constructor(deps: NicAddressDeps) {
    this.#deps = deps;
  }

  get current(): AssignedAddress | undefined {
    return this.#current;
  }

  /** Reads the addresses that a crashed agent left, and returns the leased one so that it can be requested again. */
  async adopt(): Promise<string | undefined> {
    const { run, nic } = this.#deps;
    this.#inherited = await readAddresses(run, nic).catch(() => []);
    return this.#inherited.find(({ leased }) => leased)?.address;
  }

  /** Sets an address and removes any other. */
  take(assigned: AssignedAddress): void {
    const { run, nic, metric, clock } = this.#deps;
    const old = this.#current;
    this.#current = assigned;
    const same = old?.address === assigned.address && old.prefix === assigned.prefix;
    if (old && !same) this.#remove(old);
    this.#dropInherited(assigned);
    this.#enqueue(() => setAddress(run, nic, { ...assigned, metric, seconds: (assigned.ends - clock.now()) / 1000 }));
  }

  /** Removes the address. */
  drop(): void {
    const old = this.#current;
    this.#current = undefined;
    this.#dropInherited(undefined);
    if (old) this.#remove(old);
  }

  /** Waits until all changes have been applied to the kernel. */
  async settled(): Promise<void> {
    await this.#pending;
  }

  #dropInherited(except: AssignedAddress | undefined): void {
    for (const inherited of this.#inherited)
      if (inherited.address !== except?.address || inherited.prefix !== except.prefix) this.#remove(inherited);
    this.#inherited = [];
  }

  #remove({ address, prefix }: { readonly address: string; readonly prefix: number }): void {
    this.#enqueue(() => removeAddress(this.#deps.run, this.#deps.nic, address, prefix));
  }

  #enqueue(action: () => Promise<void>): void {
    const { log, nic, onChange } = this.#deps;
    this.#pending = this.#pending
      .then(action)
      .catch((error: unknown) => log.warn('cannot change the address of a NIC', { nic, why: messageOf(error) }))
      .then(() => onChange());
  }
}
