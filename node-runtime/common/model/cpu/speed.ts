// The CPU speed of a member: its measurement, its stored form and its API view.
import { type Decoded, integer, object, optional, text } from '../../base/decoder.ts';

/** The range of a speed. No PC is slower, and a higher value does not fit into the load messages. */
export const MIN_SPEED = 10;
export const MAX_SPEED = 65_535;

/** Speed of the reference CPU (MOSIX's STD_SPD). */
export const STANDARD_SPEED = 10_000;

/** A CPU as the kernel numbers it. */
export interface LogicalCpu {
  readonly cpu: number;
  /** The CPUs of the same hardware core, including this one. */
  readonly siblings: readonly number[];
  /** 0 where the kernel does not know. */
  readonly maxKHz: number;
}

/** Rounds per millisecond of the two kernels of `policy/balance/native/calibrate`. */
export interface Rates {
  readonly integer: number;
  readonly float: number;
}

/** The measured rates of a hardware core. */
export interface CoreRates {
  /** One of its CPUs while nothing else runs on the core. */
  readonly alone: Rates;
  /** One of its CPUs while all of them are busy. Missing if the core has only one CPU. */
  readonly shared?: Rates;
}

const speedValue = integer(MIN_SPEED, MAX_SPEED);

/** The limits of a load entry. */
const MAX_CORES = 65_535;
export const MAX_CORE_PERCENT = 1000;

/**
 * The cores of a machine whose CPUs are not all alike, because of SMT or efficiency cores. Their speeds are percentages
 * of the machine's speed, so they follow `setspeed`, a CPU limit and throttling.
 */
export const decodeCoreLayout = object({
  /** All physical cores, and the performance cores among them. */
  cores: integer(1, MAX_CORES),
  fastCores: integer(1, MAX_CORES),
  /** The speed of a job that has a performance core to itself, and of one that has any other core. */
  fastPercent: integer(1, MAX_CORE_PERCENT),
  slowPercent: integer(1, MAX_CORE_PERCENT),
});
export type CoreLayout = Decoded<typeof decodeCoreLayout>;

/** The measured speed of a machine, where 10 000 is the reference CPU of docs/internals/balancer.md. */
const decodeMeasuredSpeed = object({
  /** Mean speed of one CPU while all are busy. The machine's capacity is this times its number of CPUs. */
  speed: speedValue,
  /** The two components of `speed`. */
  integer: speedValue,
  float: speedValue,
  /** Speed of a CPU that has its core to itself. Without SMT it equals `speed`. */
  alone: speedValue,
  /** Missing if all CPUs are alike. */
  layout: optional(decodeCoreLayout),
  /** The clock rate during the measurement, as a percentage of the maximum. Missing if the kernel does not report it. */
  clockPercent: optional(integer(1)),
});
export type MeasuredSpeed = Decoded<typeof decodeMeasuredSpeed>;

/** The measurement that is stored for the next agent, with the boot ID at the time it was made. */
export const decodeStoredSpeed = object({ boot: text(), measured: decodeMeasuredSpeed });
export type StoredSpeed = Decoded<typeof decodeStoredSpeed>;

/** Answer of GET /v1/speed. */
export const decodeSpeedView = object({
  /** The speed in effect. */
  speed: speedValue,
  /** The speed from `setspeed`. */
  set: optional(speedValue),
  /** Missing until it is measured. */
  measured: optional(decodeMeasuredSpeed),
});
export type SpeedView = Decoded<typeof decodeSpeedView>;
