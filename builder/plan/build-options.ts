// The options of `plumpos build`.
import type { OptionTable, Values } from '#runtime/common/cli/options.ts';
import { ARCHES } from './arch.ts';
import { CPU_LEVELS } from './cpu-level.ts';

/** Options of `plumpos build`. */
export const BUILD_OPTIONS = {
  arch: {
    type: 'choice',
    choices: ARCHES,
    default: 'amd64',
    help: 'the PCs that the image is for; i586 makes plumpos-i586.iso for 32-bit PCs',
  },
  kernel: {
    type: 'list',
    value: '[NAME=]PATH',
    help: 'a kernel directory, .deb, build tree or image file; the first is the default boot entry',
  },
  packages: {
    type: 'string',
    value: 'DIR',
    help: 'directory of the add-ons and their list (default: packages and rootdisk/packages)',
  },
  overlay: {
    type: 'string',
    value: 'DIR',
    help: 'directory of files to install last (default: overlay, if it exists)',
  },
  out: { type: 'string', value: 'DIR', default: 'final', help: 'output directory' },
  'no-key': { type: 'flag', help: 'leave the cluster secret out of the ISO' },
  'pxe-key': { type: 'flag', help: 'also put the cluster secret into pxe/; anyone who can boot from it can join' },
  'no-secure-boot': { type: 'flag', help: 'use an unsigned GRUB instead of the signed boot chain (4 MB smaller)' },
  compress: {
    type: 'choice',
    choices: ['zstd', 'xz'],
    default: 'zstd',
    help: 'zstd boots faster, xz is smaller',
  },
  'cpu-level': {
    type: 'choice',
    choices: CPU_LEVELS,
    help: 'let jobs move between unlike CPUs: nodes disable the registers beyond SSE (v2) or beyond AVX2 (v3)',
  },
  append: { type: 'list', value: 'ARGS', noEnvironment: true, help: 'add kernel arguments to every boot entry' },
  wifi: {
    type: 'string',
    value: 'SSID',
    help: 'let nodes use this Wi-Fi network; the passphrase is asked for, or read from standard input',
  },
  firmware: { type: 'flag', help: 'add CPU microcode and the non-free firmware that the network drivers name' },
  'all-modules': { type: 'flag', help: 'include every module of the kernel' },
  'no-icu-trim': { type: 'flag', help: 'keep the language data and the TypeScript compiler of Node.js (10 MB)' },
  'console-password': {
    type: 'string',
    value: 'TEXT',
    help: 'password for a root shell on a node’s screen and serial port (safer: PLUMPOS_CONSOLE_PASSWORD)',
  },
  'debug-image': { type: 'flag', help: 'open a root shell on a node’s consoles without a password' },
  sources: { type: 'flag', help: 'download the sources of all Debian packages into sources/' },
  'no-cache': { type: 'flag', help: 'rebuild everything from the packages and check their hashes' },
  'dry-run': { type: 'flag', help: 'print the plan and stop' },
  json: { type: 'flag', help: 'print one JSON object per line instead of text' },
  suite: { type: 'string', value: 'NAME', help: 'Debian suite (default: the one in rootfs/packages.json)' },
  mirror: {
    type: 'string',
    value: 'URL[,URL]',
    help: 'Debian archive to use instead of this machine’s, and its security archive',
  },
  keyring: { type: 'string', value: 'FILE', help: 'keyring that verifies the archive' },
} as const satisfies OptionTable;

/** Values of {@link BUILD_OPTIONS}. */
export type BuildOptions = Values<typeof BUILD_OPTIONS>;
