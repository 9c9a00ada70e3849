// Applies this member's role and its CPU limit to the guests that it hosts. See docs/reference/operating.md.
import { messageOf } from '../../common/base/errors.ts';
import { type Hours, isWithinHours, parseHours } from '../../common/model/member/hours.ts';
import type { SettingsFile } from '../settings/job-settings.ts';
import { cpuShare } from './core/cpu-share.ts';
import { roleRefusal } from './core/role-refusal.ts';
import { Eviction, type EvictionDeps, type PoolGuest } from './eviction.ts';
import { type Input, OwnerWatch } from './owner-watch.ts';

export interface PoolDeps extends EvictionDeps {
  readonly settings: Pick<SettingsFile, 'get' | 'onChange'>;
  /** `eviction` is a reason to have no guests, whatever the role. */
  readonly condition?: { readonly eviction: string | undefined; onChange(listener: () => void): Disposable };
  /** Returns the jobs of other homes that are here. */
  guests(): readonly PoolGuest[];
  cpus(): number;
  openInput(): Input;
  /** See {@link OwnerWatch}. */
  readonly awayFile: string;
}

/** The interval while the owner's return must be noticed, or while guests must stay frozen. */
const FAST_INTERVAL_MS = 250;
const SLOW_INTERVAL_MS = 1000;

/** It runs a timer only for the role adaptive, for a CPU limit, and while guests have to leave. */
export class Pool implements Disposable {
  readonly #deps: PoolDeps;
  readonly #eviction: Eviction;
  readonly #subscriptions: readonly (Disposable | undefined)[];
  #hours: Hours = [];
  #owner: OwnerWatch | undefined;
  #refusal: string | undefined;
  #timer: Disposable | undefined;
  /** The CPU time of each guest when the shares were last computed. */
  #cpuMs = new Map<PoolGuest, number>();
  #sharedAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: PoolDeps) {
    this.#deps = deps;
    this.#eviction = new Eviction(deps);
    this.#subscriptions = [
      deps.settings.onChange(() => this.#configure()),
      deps.condition?.onChange(() => this.#tick()),
    ];
    // The previous agent may have died together with its watchdog.
    for (const guest of deps.guests()) guest.restraint.thaw();
    this.#configure();
  }

  [Symbol.dispose](): void {
    for (const subscription of this.#subscriptions) subscription?.[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
    this.#owner?.[Symbol.dispose]();
    this.#eviction[Symbol.dispose]();
  }

  /** Why the member has no guests now, as a phrase that follows the member's name. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  #configure(): void {
    const { settings, openInput, awayFile, clock } = this.#deps;
    const { role, hours, idleSeconds } = settings.get();
    this.#hours = parseHours(hours);
    if (role === 'adaptive' && idleSeconds > 0) this.#owner ??= new OwnerWatch(openInput(), awayFile, clock);
    else {
      this.#owner?.[Symbol.dispose]();
      this.#owner = undefined;
    }
    this.#sharedAtMs = Number.NEGATIVE_INFINITY;
    this.#cpuMs.clear();
    this.#tick();
  }

  #tick(): void {
    const { clock, log } = this.#deps;
    this.#timer?.[Symbol.dispose]();
    let delayMs: number | undefined = SLOW_INTERVAL_MS;
    try {
      delayMs = this.#update();
    } catch (error) {
      log.warn('cannot apply the role and the limits to the guests', { error: messageOf(error) });
    }
    this.#timer = delayMs === undefined ? undefined : clock.after(delayMs, () => this.#tick());
  }

  /** Returns the delay until the next update, or undefined if only a change of the settings requires one. */
  #update(): number | undefined {
    const settings = this.#deps.settings.get();
    const ofRole = roleRefusal(settings, {
      isWithinHours: isWithinHours(this.#hours, settings.zone ?? [], this.#deps.clock.wall()),
      isAway: this.#owner?.isAway(1000 * settings.idleSeconds) ?? true,
    });
    const refusal = (this.#refusal = this.#deps.condition?.eviction ?? ofRole);
    const guests = this.#deps.guests().filter(({ record }) => record.state !== 'over');
    this.#eviction.update(refusal === undefined ? [] : guests, refusal ?? '');
    this.#shareCpu(guests, settings.cpuLimit);
    const pending = guests.filter(({ restraint }) => !restraint.apply());
    if (this.#eviction.isFreezing || (this.#owner !== undefined && refusal === undefined)) return FAST_INTERVAL_MS;
    const hasWork = pending.length > 0 || (refusal !== undefined && guests.length > 0);
    return hasWork || settings.role === 'adaptive' || settings.cpuLimit < 100 ? SLOW_INTERVAL_MS : undefined;
  }

  #shareCpu(guests: readonly PoolGuest[], cpuLimit: number): void {
    const now = this.#deps.clock.now();
    const [passedMs, before] = [now - this.#sharedAtMs, this.#cpuMs];
    if (passedMs < SLOW_INTERVAL_MS - FAST_INTERVAL_MS) return;
    const isLimited = cpuLimit < 100 && guests.length > 0;
    const running = isLimited ? guests.filter(({ record }) => record.state === 'running') : [];
    this.#sharedAtMs = now;
    this.#cpuMs = new Map(running.map((guest) => [guest, guest.cgroup.cpuMs]));
    const uses = [...this.#cpuMs].map(([guest, cpuMs]) => {
      const earlier = before.get(guest);
      const used = earlier === undefined ? undefined : (100 * (cpuMs - earlier)) / passedMs;
      return { used, share: guest.restraint.cpuPercent };
    });
    const share = isLimited ? cpuShare(cpuLimit * this.#deps.cpus(), uses) : undefined;
    for (const { restraint } of guests) restraint.cpuPercent = share;
  }
}
