// Calculates the RAM that a node of an image needs.
import { type Arch, MIN_RAM_BY_ARCH } from './arch.ts';

/** The most that a network boot may load for {@link MIN_RAM_BY_ARCH} to hold. The default images are a little smaller. */
const MEASURED_LOAD_MB = { amd64: 48, i586: 7 } as const;
const STEP_MB = 8;

export interface MinimumRam {
  readonly cd: number;
  readonly pxe: number;
  readonly uefi?: number;
}

/**
 * A node from a CD or stick can leave its files on the medium. One from the network holds all of them in RAM, and twice
 * while the kernel unpacks them.
 * @param loadedBytes the size of the root file system, the add-ons, and one kernel's modules and initrd
 */
export function minimumRam(arch: Arch, loadedBytes: number): MinimumRam {
  const measured: MinimumRam = MIN_RAM_BY_ARCH[arch];
  const surplusMB = Math.max(0, loadedBytes / 2 ** 20 - MEASURED_LOAD_MB[arch]);
  const extraMB = Math.ceil((2 * surplusMB) / STEP_MB) * STEP_MB;
  const { cd, pxe, uefi } = measured;
  return { cd, pxe: pxe + extraMB, ...(uefi !== undefined && { uefi: uefi + extraMB }) };
}
