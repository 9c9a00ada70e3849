// Adapts the TFTP root of a build for a network boot or a direct kernel boot in QEMU.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { writeCpio } from '../formats/cpio.ts';
import { SERIAL_CONSOLE } from '../plan/boot-menu.ts';
import type { KernelFiles, ServedFiles } from './boot-request.ts';

const PREFIX = 'plumpos-tftp-';
const SCRIPTS = ['plumpos.ipxe', 'grub', 'pxelinux.cfg'];

/**
 * Creates a temporary TFTP root: links to the files of `pxe`, and copies of its boot scripts that add `append` and
 * default to `kernel`. The scripts may contain the cluster secret, so the directory is private. Directories left by
 * killed processes are removed first. With `plumpos.root=` in `append`, the scripts do not load the root, because the
 * node fetches it.
 */
export async function serveScratch(
  pxe: string,
  append: string,
  kernel?: string,
): Promise<ServedFiles & AsyncDisposable> {
  await sweep();
  const root = await mkdtemp(path.join(os.tmpdir(), `${PREFIX}${process.pid}-`));
  for (const name of await readdir(pxe))
    if (!SCRIPTS.includes(name)) await symlink(path.join(pxe, name), path.join(root, name));
  await mkdir(path.join(root, 'grub'));
  const change = (name: string, edit: (text: string) => string) =>
    writeFile(path.join(root, name), edit(omitRootIfFetched(readFileSync(path.join(pxe, name), 'utf8'), append)));
  const named = (text: string, line: RegExp, choice: string) =>
    kernel === undefined ? text : text.replace(line, () => `${choice}${kernel}`);
  await change('plumpos.ipxe', (text) =>
    named(text, /^set kernel .*$/m, 'set kernel ').replace(/^set append.*$/m, () => `set append ${append}`),
  );
  // The 32-bit image has no GRUB.
  if (existsSync(path.join(pxe, 'grub')))
    await change('grub/grub.cfg', (text) =>
      named(text, /^set default=.*$/m, 'set default=').replaceAll(/^\s*linux .*$/gm, (line) => `${line} ${append}`),
    );
  return { root, [Symbol.asyncDispose]: () => rm(root, { recursive: true, force: true }) };
}

/** Matches the argument that makes a node fetch its root itself. */
const FETCHES = /(?:^| )plumpos\.root=/;

/** Removes root.cpio from a boot script if the node fetches its root itself. */
function omitRootIfFetched(script: string, append: string): string {
  return FETCHES.test(append) ? script.replaceAll(/^initrd root\.cpio\n| \S*root\.cpio/gm, '') : script;
}

async function sweep(): Promise<void> {
  const running = new Set(readdirSync('/proc'));
  for (const name of await readdir(os.tmpdir())) {
    const [, pid] = new RegExp(`^${PREFIX}(\\d+)-`).exec(name) ?? [];
    if (pid !== undefined && !running.has(pid))
      await rm(path.join(os.tmpdir(), name), { recursive: true, force: true }).catch(() => {});
  }
}

/**
 * Returns the files and arguments for a direct boot of the named kernel, or of the default one.
 * @throws PlumpError PLUMP_IMAGE if `pxe` is not a PlumpOS TFTP root, PLUMP_KERNEL if it has no such kernel.
 */
export function kernelFiles(pxe: string, append: string, requested?: string): KernelFiles {
  const script = readScript(pxe);
  const [, first] = /^(?:choose --default|set kernel) (\S+)/m.exec(script) ?? [];
  const name = requested ?? first;
  if (requested !== undefined && !existsSync(path.join(pxe, requested, 'vmlinuz')))
    throw new PlumpError('PLUMP_KERNEL', `${pxe} has no kernel called '${requested}'`, {
      hint: `its default kernel is ${first}`,
    });
  if (name === undefined) throw new PlumpError('PLUMP_IMAGE', `${pxe}/plumpos.ipxe names no kernel`);
  const parts = [`${name}/initrd.img`, `${name}/modules.cpio`].map((part) => path.join(pxe, part));
  const { initrds, append: shown } = FETCHES.test(append)
    ? { initrds: [], append }
    : withoutSecret(pxe, append, path.join(pxe, 'root.cpio'));
  // No boot loader runs here, so the image's arguments are taken from the loader's script.
  const [, args = ''] = /^kernel \S+ (.*?) initrd=initrd\.img/m.exec(script) ?? [];
  return {
    vmlinuz: path.join(pxe, name, 'vmlinuz'),
    initrds: [...parts, ...initrds],
    append: `${args} ${SERIAL_CONSOLE} ${shown}`.trim(),
  };
}

/**
 * Moves the join code off the command line, which every local user can read. The code goes into a copy of the image's
 * configuration, in an archive after root.cpio; the kernel lets the later file win. If the node fetches its root
 * itself, there is no file to override, and the caller leaves the code on the command line.
 */
function withoutSecret(pxe: string, append: string, root: string): Pick<KernelFiles, 'initrds' | 'append'> {
  const codes = [...append.matchAll(JOIN)].map(([, code]) => code);
  const join = codes.at(-1);
  if (join === undefined) return { initrds: [root], append };
  const config = { ...(JSON.parse(readFileSync(path.join(pxe, IMAGE_CONFIG), 'utf8')) as object), join };
  const data = Buffer.from(`${JSON.stringify(config)}\n`);
  const archive = writeCpio([{ path: `medium/${IMAGE_CONFIG}`, kind: 'file', mode: 0o600, data }], 0);
  return { initrds: [root, archive], append: append.replaceAll(JOIN, ' ').replaceAll(/ +/g, ' ').trim() };
}

const JOIN = /(?<!\S)plumpos\.join=(\S*)/g;
const IMAGE_CONFIG = 'plumpos/config.json';

function readScript(pxe: string): string {
  try {
    return readFileSync(path.join(pxe, 'plumpos.ipxe'), 'utf8');
  } catch (cause) {
    const hint = 'it is made by ./plumpos build, beside the ISO file';
    throw new PlumpError('PLUMP_IMAGE', `there is no TFTP root at ${pxe}`, { hint, cause });
  }
}
