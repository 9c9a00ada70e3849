// Lists the Debian packages of the tools that the builder, the lab and the tests unpack into the cache.

/** Debian packages each set of tools is unpacked from; apt adds what they depend on unless the set is `exact`. */
export const TOOL_SETS = {
  /** Everything that makes the image. cc1, as, ld and musl instead of a compiler driver: see compile-native. */
  image: [
    'xorriso',
    'squashfs-tools',
    'libfakeroot',
    'mtools',
    'zstd',
    'xz-utils',
    'bzip2',
    'kmod',
    'patchelf',
    'isolinux',
    'syslinux-common',
    'pxelinux',
    'ipxe',
    'grub-common',
    'grub-efi-amd64-bin',
    'binutils',
    'gcc',
    'musl-dev',
    'linux-libc-dev',
  ],
  /** Everything that runs virtual machines and makes disks for them. */
  vm: [
    'qemu-system-x86',
    'qemu-utils',
    'ovmf',
    'seabios',
    'ipxe-qemu',
    'dnsmasq-base',
    'nftables',
    'gdisk',
    'e2fsprogs',
    'util-linux',
    'mtools',
  ],
  /** The linter for shell scripts. */
  lint: ['shellcheck'],
  /** Signed boot loaders: data, whose dependencies would be wanted on a machine that boots from its disk. */
  signed: { exact: ['shim-signed', 'grub-efi-amd64-signed'] },
  /** glibc and the sanitizer libraries. Tests compile C programs with `image` and link them against these. */
  libc: { exact: ['libc6', 'libc6-dev', 'libgcc-s1', 'libgcc-12-dev'] },
  /** The Debian installer's netboot image, which `plumpos bench image` compares with. */
  installer: { exact: ['debian-installer-12-netboot-amd64'] },
  /** GNU parallel, a script, which `plumpos bench run` compares with. */
  parallel: { exact: ['parallel'] },
  /** HashiCorp's serf, one static program, which `plumpos bench balance` compares with. */
  serf: { exact: ['serf'] },
} as const satisfies Record<string, readonly string[] | { exact: readonly string[] }>;

/** Name of a set. */
export type ToolSet = keyof typeof TOOL_SETS;

/**
 * Returns the suite that a set always comes from, or undefined if it follows the suite of the image.
 * Parts of `image` and `signed` end up on the medium, so they follow it. The other sets are pinned to Debian 12: tests
 * and benchmarks then use the same QEMU for every image, and test programs run with the oldest supported glibc.
 */
export function pinnedSuite(set: ToolSet): string | undefined {
  return set === 'image' || set === 'signed' ? undefined : 'bookworm';
}
