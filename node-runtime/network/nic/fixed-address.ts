// The address source for a fixed address that the user chose.
import { messageOf } from '../../common/base/errors.ts';
import type { StaticAddress } from '../../common/model/net/static-address.ts';
import type { Link } from '../../system/linux/net/links.ts';
import { addressInUse } from './address-probe.ts';
import type { NicAddress } from './nic-address.ts';
import type { AddressSource, ManagedNicDeps } from './nic-deps.ts';

const RETRY_DELAY_MS = 10_000;

/** Applies the address only when no other machine uses it, because a conflict would cut off both machines. */
export class FixedAddress implements AddressSource {
  readonly #deps: ManagedNicDeps;
  readonly #link: Link;
  readonly #address: NicAddress;
  readonly #chosen: StaticAddress;
  #timer: Disposable | undefined;
  #conflict = false;
  #ended = false;

  constructor(deps: ManagedNicDeps, link: Link, address: NicAddress, chosen: StaticAddress) {
    this.#deps = deps;
    this.#link = link;
    this.#address = address;
    this.#chosen = chosen;
    void this.#probeAndApply();
  }

  get state(): string {
    return this.#conflict ? 'conflict' : 'static';
  }

  async end(): Promise<void> {
    this.#ended = true;
    this.#timer?.[Symbol.dispose]();
    this.#address.drop();
  }

  async #probeAndApply(): Promise<void> {
    const { name: nic, mac } = this.#link;
    const { address, prefix } = this.#chosen;
    const taken = await addressInUse(nic, mac, address, this.#deps.clock).catch((error: unknown) => {
      this.#deps.log.debug('the ARP probe for a fixed address failed', { nic, why: messageOf(error) });
      return false;
    });
    if (this.#ended) return;
    if (taken) return this.#onConflict();
    this.#conflict = false;
    const via = this.#chosen.gateway;
    const routes = via === undefined ? [] : [{ to: '0.0.0.0/0', via }];
    this.#address.take({ address, prefix, routes, ends: Number.POSITIVE_INFINITY });
    this.#deps.publish('nic.static', `${nic}: ${address}/${prefix}, fixed`, { nic, address });
  }

  #onConflict(): void {
    const nic = this.#link.name;
    const { address } = this.#chosen;
    if (!this.#conflict)
      this.#deps.publish('nic.conflict', `${nic}: another machine uses ${address}; waiting until it is free`, {
        nic,
        address,
      });
    this.#conflict = true;
    this.#timer = this.#deps.clock.after(RETRY_DELAY_MS, () => void this.#probeAndApply());
    this.#deps.onChange();
  }
}
