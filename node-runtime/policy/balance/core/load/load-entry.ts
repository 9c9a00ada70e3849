// Reads the CPUs of a member, and the demand on them, from a load entry.
import { FIELD } from '../../../../common/model/member/load-message.ts';
import type { CpuDemand } from './slowness.ts';

/** @param at the index of the entry in the flat list. The first entry of a message is the sender's own. */
export function demandIn(list: Int32Array, at = 0): CpuDemand {
  const cores = list[at + FIELD.cores] as number;
  return {
    work: list[at + FIELD.work] as number,
    cpus: list[at + FIELD.cpus] as number,
    speed: list[at + FIELD.speed] as number,
    layout:
      cores === 0
        ? undefined
        : {
            cores,
            fastCores: list[at + FIELD.fastCores] as number,
            fastPercent: list[at + FIELD.fastPercent] as number,
            slowPercent: list[at + FIELD.slowPercent] as number,
          },
  };
}
