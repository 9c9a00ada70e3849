// The architectures that an image can be built for, and what differs between their outputs.
import { MIN_RAM_MB } from '#runtime/common/model/manifest.ts';

export const ARCHES = ['amd64', 'i586'] as const;
export type Arch = (typeof ARCHES)[number];

/** The paths that a build writes, relative to the output directory. */
export interface OutputNames {
  readonly iso: string;
  /** The TFTP root. That of the 32-bit image is inside the other, under a name that no kernel can have. */
  readonly pxe: string;
  readonly manifest: string;
  readonly sbom: string;
  /** Lists the other files of the build, in the format of sha256sum. */
  readonly checksums: string;
  readonly log: string;
  readonly sources: string;
}

/** Both images share one output directory, so no name occurs twice. */
export const OUTPUTS = { amd64: outputNames(''), i586: outputNames('-i586') } as const;

/** The programs of a head, which only the 64-bit build writes. */
export const HEAD_OUTPUTS = ['head.tar.zst', 'plumpos.deb'] as const;

function outputNames(suffix: string): OutputNames {
  return {
    iso: `plumpos${suffix}.iso`,
    pxe: suffix === '' ? 'pxe' : `pxe/plumpos${suffix}`,
    manifest: `manifest${suffix}.json`,
    sbom: `sbom${suffix}.spdx.json`,
    checksums: `SHA256SUMS${suffix}`,
    log: `build${suffix}.log`,
    sources: `sources${suffix}`,
  };
}

/** The RAM that a node needs, in MB. rootfs/initrd/lib/plumpos/layers.sh shows the same figures. */
export const MIN_RAM_BY_ARCH = { amd64: MIN_RAM_MB, i586: { cd: 48, pxe: 64 } } as const;

/** The oldest CPU model of QEMU that runs each image. */
export const DEFAULT_CPU = { amd64: 'qemu64', i586: 'pentium' } as const;

/**
 * With RDRAND, the kernel seeds its random number generator before it starts a second CPU. It patches its own code at
 * that moment, and the threads of QEMU 7.2 can miss such a patch, which ends in a panic.
 */
export const LAB_CPU = { ...DEFAULT_CPU, amd64: 'qemu64,+rdrand' } as const;
