// Manages one NIC of a node: follows its carrier, and starts and stops its address source.
import { messageOf } from '../../common/base/errors.ts';
import type { LeaseTerms } from '../../common/model/net/dhcp.ts';
import type { StaticAddress } from '../../common/model/net/static-address.ts';
import type { NicStatus } from '../../common/model/member/status.ts';
import { linkUp, applySysctls } from './linux/addresses.ts';
import { armWakeOnLan, disableTso } from './linux/ethtool.ts';
import type { Link } from '../../system/linux/net/links.ts';
import { FixedAddress } from './fixed-address.ts';
import { LeasedAddress } from './leased-address.ts';
import { NicAddress } from './nic-address.ts';
import type { AddressSource, ManagedNicDeps } from './nic-deps.ts';

/** How a NIC gets its address. With `none` it gets no address. */
export type NicPlan = { readonly kind: 'dhcp' | 'none' } | ({ readonly kind: 'static' } & StaticAddress);

/** Routes through the NIC with index n get the metric 100 + n, so that the first NIC wins. */
const BASE_METRIC = 100;

export class ManagedNic implements AsyncDisposable {
  readonly #deps: ManagedNicDeps;
  readonly #address: NicAddress;
  /** `#link` is the state that has been acted on, and `#latestLink` is the last one that the kernel reported. */
  #link: Link;
  #latestLink: Link;
  #plan: NicPlan;
  #source: AddressSource | undefined;
  /** The address of the last lease, which is requested again when the carrier returns. */
  #previousAddress: string | undefined;
  #prepared = false;
  #isOnStandby = false;
  #failed = false;
  #closed = false;
  /** Serialises transitions, so that one source ends before the next one starts. */
  #transition: Promise<void>;

  constructor(deps: ManagedNicDeps, link: Link, plan: NicPlan) {
    const { run, clock, log } = deps;
    this.#deps = deps;
    this.#link = { ...link, carrier: false };
    this.#latestLink = link;
    this.#plan = plan;
    this.#address = new NicAddress({
      nic: link.name,
      metric: BASE_METRIC + link.index,
      run,
      clock,
      log,
      onChange: () => this.#changed(),
    });
    this.#transition = this.#prepare();
  }

  /** Distinguishes this NIC from a later one with the same name. */
  get identity(): string {
    return `${this.#link.index} ${this.#link.mac}`;
  }

  /** The terms of the active lease, such as its name servers. */
  get terms(): LeaseTerms | undefined {
    return this.#address.current?.terms;
  }

  status(): NicStatus {
    const { name, mac, driver, carrier } = this.#link;
    const { speedMbit, wifi } = this.#latestLink;
    const { address, prefix, engine, terms, ends, routes } = this.#address.current ?? {};
    const left = ends === undefined ? Number.NaN : Math.round((ends - this.#deps.clock.now()) / 1000);
    const router = routes?.find((route) => route.to === '0.0.0.0/0')?.via;
    return {
      name,
      mac,
      driver,
      carrier,
      state: carrier
        ? (this.#source?.state ?? (this.#isOnStandby ? 'standby' : 'off'))
        : this.#failed
          ? 'failed'
          : 'no-link',
      ...(address === undefined || prefix === undefined ? {} : { address, prefix }),
      ...(router === undefined ? {} : { router }),
      ...(terms === undefined ? {} : { server: terms.server }),
      ...(engine === undefined ? {} : { engine }),
      ...(Number.isFinite(left) ? { leftSeconds: left } : {}),
      ...(speedMbit === undefined ? {} : { speedMbit }),
      ...(wifi === undefined ? {} : { wifi }),
    };
  }

  /** Takes a fresh reading from the kernel, and restarts the address source if the carrier changed. */
  linkChanged(link: Link): void {
    const { speedMbit } = this.#latestLink;
    this.#latestLink = link;
    const before = this.#link.carrier;
    if (before && link.carrier && speedMbit !== link.speedMbit) this.#changed();
    if (!this.#prepared || this.#closed || before === link.carrier) return;
    this.#link = link;
    const [event, what] = link.carrier ? ['nic.link-up', 'in'] : ['nic.link-down', 'out'];
    this.#deps.publish(
      event,
      `${link.name}: ${link.wifi ? `Wi-Fi ${link.carrier ? 'connected' : 'lost'}` : `cable ${what}`}`,
      { nic: link.name },
    );
    this.#restart(false);
    this.#changed();
  }

  /** Switches to another plan, for example a fixed address typed at the console. */
  replan(plan: NicPlan): void {
    this.#plan = plan;
    this.#restart(true);
  }

  /** On standby a NIC has no address, whatever its plan. */
  setStandby(isOnStandby: boolean): void {
    if (this.#isOnStandby === isOnStandby || this.#closed) return;
    this.#isOnStandby = isOnStandby;
    this.#restart(true);
  }

  /** Releases the lease and removes the address. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#restart(true);
    await this.#transition;
    await this.#address.settled();
  }

  async #prepare(): Promise<void> {
    const { name } = this.#link;
    applySysctls(name);
    // Intel's I217 to I219 can hang for good under load while they segment TCP themselves.
    if (this.#link.driver === 'e1000e' && disableTso(name))
      this.#deps.publish('nic.offload', `${name}: TCP segmentation offload is off`, { nic: name });
    this.#previousAddress = await this.#address.adopt();
    try {
      await linkUp(this.#deps.run, name);
    } catch (error) {
      this.#failed = true;
      this.#deps.publish('nic.failed', `${name}: ${messageOf(error)}`, { nic: name });
    }
    if (armWakeOnLan(name)) this.#deps.publish('nic.wake', `${name}: Wake-on-LAN is on`, { nic: name });
    this.#prepared = true;
    this.linkChanged(this.#latestLink);
  }

  /** Ends the current source and, if there is a carrier, starts the planned one. */
  #restart(release: boolean): void {
    const before = this.#transition;
    this.#transition = (async () => {
      await before;
      try {
        await this.#switchSource(release);
      } catch (error) {
        this.#deps.log.warn('cannot set up a NIC', { nic: this.#link.name, why: messageOf(error) });
      }
    })();
  }

  async #switchSource(release: boolean): Promise<void> {
    const { current } = this.#address;
    if (current?.engine !== undefined) this.#previousAddress = current.address;
    const source = this.#source;
    this.#source = undefined;
    await source?.end(release);
    if (!this.#closed && this.#link.carrier) this.#source = this.#createSource();
    this.#changed();
  }

  #createSource(): AddressSource | undefined {
    const plan: NicPlan = this.#isOnStandby ? { kind: 'none' } : this.#plan;
    if (plan.kind === 'static') return new FixedAddress(this.#deps, this.#link, this.#address, plan);
    if (plan.kind === 'dhcp') return new LeasedAddress(this.#deps, this.#link, this.#address, this.#previousAddress);
    this.#address.drop();
    return undefined;
  }

  #changed(): void {
    if (!this.#closed) this.#deps.onChange();
  }
}
