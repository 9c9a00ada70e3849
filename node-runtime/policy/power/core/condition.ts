// Watches a member's battery and temperature, and decides what they mean for its guests.
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import { Listeners } from '../../../common/base/listeners.ts';
import { pollAfter } from '../../../common/base/paced-polls.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';
import type { Check, Status } from '../../../common/model/member/status.ts';

/** The batteries of a machine that runs on them. */
export interface Battery {
  readonly percent: number | undefined;
  readonly minutesLeft: number | undefined;
}

export interface Sensor {
  readonly isCpu: boolean;
  readonly celsius: number;
  readonly criticalC: number | undefined;
}

export interface ConditionDeps {
  /** A head's battery is its owner's business, and heat is no fault of a head. */
  readonly isNode: boolean;
  readBattery(): Battery | undefined;
  readSensors(): readonly Sensor[];
  switchOff(): Promise<unknown>;
  publish(type: string, text: string): void;
  readonly clock: Clock;
}

const POLL_INTERVAL_MS = 5000;
/** A worn battery lasts only minutes even when it is full. A shutdown takes up to 75 s. */
const EMPTY = { percent: 10, minutes: 3 } as const;
/** Firmware may report nothing for a moment after the charger was pulled. */
const EMPTY_READINGS = 2;
/** The distances from the critical temperature at which a member becomes hot, and cool again. */
const MARGIN_C = { hot: 5, cool: 10 } as const;
/** Each new temperature is gossiped to all members. */
const ANNOUNCE = { stepC: 5, intervalMs: 30_000 } as const;

/** Returns a sensor that is near its own critical temperature. */
export function hotSensor(sensors: readonly Sensor[], marginC: number = MARGIN_C.hot): Sensor | undefined {
  return sensors.find(({ celsius, criticalC = Infinity }) => celsius >= criticalC - marginC);
}

export class Condition implements Disposable {
  readonly #deps: ConditionDeps;
  readonly #listeners = new Listeners();
  #battery: Battery | undefined;
  #temperatureC: number | undefined;
  #hot: Sensor | undefined;
  #emptyReadings = 0;
  #announcedC: number | undefined;
  #announcedMs = Number.NEGATIVE_INFINITY;
  #timer: Disposable | undefined;

  constructor(deps: ConditionDeps) {
    this.#deps = deps;
    this.#poll();
  }

  /** Why the guests must leave, as a phrase that follows the member's name. */
  get eviction(): string | undefined {
    return this.#battery && 'runs on its battery, and takes no guests until it is plugged in';
  }

  /** Why the member takes no new guests, in the same form. */
  get unfit(): string | undefined {
    const hot =
      this.#hot && `takes no new guests at ${this.#hot.celsius} C, near its critical ${this.#hot.criticalC} C`;
    return this.eviction ?? hot;
  }

  get announced(): Pick<MemberEntry, 'temperatureC' | 'onBattery'> {
    return { temperatureC: this.#announcedC, onBattery: this.#battery && true };
  }

  get status(): Pick<Status, 'temperatureC' | 'batteryPercent'> {
    const [temperatureC, batteryPercent] = [this.#temperatureC, this.#battery?.percent];
    return {
      ...(temperatureC !== undefined && { temperatureC }),
      ...(batteryPercent !== undefined && { batteryPercent }),
    };
  }

  checks(): Check[] {
    if (this.unfit === undefined) return [];
    const percent = this.#battery?.percent;
    const charge = percent === undefined ? '' : `: ${percent} % are left, and it switches off at ${EMPTY.percent} %`;
    return [{ name: 'power', ok: !this.#deps.isNode, text: `this member ${this.unfit}${charge}` }];
  }

  /** Calls the listener when the member's guests or other members must know of a change. */
  onChange(listener: () => void): Disposable {
    return this.#listeners.add(listener);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #poll(): void {
    const { clock, publish } = this.#deps;
    this.#timer = pollAfter(clock, POLL_INTERVAL_MS, () => this.#poll(), { evenAtRest: true });
    const state = () => JSON.stringify([this.announced, this.#hot === undefined]);
    const before = state();
    try {
      if (this.#deps.isNode) this.#updateBattery();
      this.#updateHeat();
    } catch {
      // A device has disappeared while it was being read.
    }
    if (state() !== before) this.#listeners.notify();
    if (this.#emptyReadings !== EMPTY_READINGS) return;
    publish('power.empty', 'the battery is nearly empty, so this node switches off');
    this.#deps.switchOff().catch((error: unknown) => {
      this.#emptyReadings = 0;
      publish('power.failed', `cannot shut down: ${messageOf(error)}`);
    });
  }

  #updateBattery(): void {
    const [before, battery] = [this.#battery, this.#deps.readBattery()];
    this.#battery = battery;
    if (before === undefined && battery !== undefined)
      this.#deps.publish('power.battery', `this node ${this.eviction}`);
    if (before !== undefined && battery === undefined)
      this.#deps.publish('power.mains', 'this node is plugged in again');
    const { percent = Infinity, minutesLeft = Infinity } = battery ?? {};
    this.#emptyReadings = percent <= EMPTY.percent || minutesLeft <= EMPTY.minutes ? this.#emptyReadings + 1 : 0;
  }

  #updateHeat(): void {
    const { readSensors, clock, publish } = this.#deps;
    const sensors = readSensors();
    const shown = sensors.some(({ isCpu }) => isCpu) ? sensors.filter(({ isCpu }) => isCpu) : sensors;
    const now = (this.#temperatureC =
      shown.length === 0 ? undefined : Math.max(...shown.map(({ celsius }) => celsius)));
    const wasHot = this.#hot !== undefined;
    this.#hot = hotSensor(sensors, wasHot ? MARGIN_C.cool : MARGIN_C.hot);
    if (!wasHot && this.#hot !== undefined) publish('power.hot', `this member is hot: ${this.#hot.celsius} C`);
    const hasChanged = Math.abs((now ?? 0) - (this.#announcedC ?? 0)) >= ANNOUNCE.stepC;
    if (hasChanged && clock.now() - this.#announcedMs >= ANNOUNCE.intervalMs)
      [this.#announcedC, this.#announcedMs] = [now, clock.now()];
  }
}
