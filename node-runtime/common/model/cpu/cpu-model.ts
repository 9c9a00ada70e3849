// The vendor and model of a member's CPU. Only `--same-cpu` looks at them (same-cpu.ts).

/** The index of a vendor is its number in gossip, so any change here needs a new PROTOCOL. */
export const CPU_VENDORS = ['unknown', 'Intel', 'AMD', 'Hygon', 'Centaur', 'Zhaoxin'] as const;
export type CpuVendor = (typeof CPU_VENDORS)[number];

export interface CpuModel {
  readonly vendor: CpuVendor;
  /** These three are as in /proc/cpuinfo. */
  readonly family: number;
  readonly model: number;
  readonly stepping: number;
  /** The size of the L2 cache. It is 0 if it is unknown, or differs between the cores. */
  readonly l2KB: number;
}

export const UNKNOWN_MODEL: CpuModel = { vendor: 'unknown', family: 0, model: 0, stepping: 0, l2KB: 0 };
