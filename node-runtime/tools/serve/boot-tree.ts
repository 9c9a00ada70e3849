// Opens the files of final/pxe, and adapts its boot scripts to this server.
import { closeSync, constants, existsSync, fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '../../common/base/errors.ts';
import { findUntrustedPath, pathsFrom } from '../../common/base/trusted-path.ts';

export const IPXE_SCRIPT = 'plumpos.ipxe';
export const GRUB_SCRIPT = 'grub/grub.cfg';
const REQUIRED = [IPXE_SCRIPT, 'undionly.kpxe'];
/** The tree of the 32-bit image is inside that of the 64-bit image, which may not have been built. */
const DIRECTORIES = ['pxe', 'pxe/plumpos-i586'];
const MAX_FILES = 500;

/** An open file of the tree. */
export interface TreeFile {
  readonly fd: number;
  readonly size: number;
}

/**
 * The regular files that the tree had at the start. They are held open, so the server can read them after it has
 * dropped root, a new build does not mix with them, and no path from the network ever reaches the file system.
 */
export class BootTree implements Disposable {
  /** By path relative to the tree. */
  readonly files = new Map<string, TreeFile>();

  /** @throws PlumpError PLUMP_INPUT if the directory is not a whole PXE tree, or if other users can change it */
  constructor(out: string) {
    const built = DIRECTORIES.find((name) => existsSync(path.join(out, name, IPXE_SCRIPT)));
    const directory = path.join(out, built ?? 'pxe');
    const missing = ['', ...REQUIRED].map((name) => path.join(directory, name)).find((file) => !existsSync(file));
    if (missing !== undefined)
      throw new PlumpError('PLUMP_INPUT', `there is no ${missing}`, {
        hint: "serve in the directory of a build, or unpack a release's files with 'tar -xf pxe.tar' first; --from DIR names another directory",
      });
    const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
    if (entries.length > MAX_FILES) throw new PlumpError('PLUMP_INPUT', `${directory} has over ${MAX_FILES} files`);
    const files = entries.filter((entry) => entry.isFile()).map((entry) => path.join(entry.parentPath, entry.name));
    const untrusted = findUntrustedPath([...new Set(files.flatMap((file) => pathsFrom(out, file)))]);
    if (untrusted !== undefined)
      throw new PlumpError('PLUMP_INPUT', `another user can change ${untrusted}, which every PC would boot`, {
        hint: "if the files are yours and only you can write to them, use sudo instead of su, or run './plumpos serve' in your clone",
      });
    for (const file of files) {
      const fd = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW);
      this.files.set(path.relative(directory, file), { fd, size: fstatSync(fd).size });
    }
  }

  /** Returns an empty buffer for a missing file. */
  read(name: string): Buffer {
    const file = this.files.get(name);
    const bytes = Buffer.alloc(file?.size ?? 0);
    return file === undefined ? bytes : bytes.subarray(0, readSync(file.fd, bytes, 0, bytes.length, 0));
  }

  /** Whether a PC that boots from the tree learns the cluster key, from `--pxe-key` or from an edited script. */
  get containsKey(): boolean {
    const matches = (name: string, pattern: RegExp) => pattern.test(this.read(name).toString());
    return [...this.files.keys()].some(
      (name) =>
        (name.endsWith('config.json') && matches(name, /"join":/)) ||
        (/\.(ipxe|cfg)$|^pxelinux\.cfg\//.test(name) && matches(name, /^[^#\n]*plumpos\.join=/m)),
    );
  }

  [Symbol.dispose](): void {
    for (const { fd } of this.files.values()) closeSync(fd);
  }
}

/** Adds kernel arguments to the iPXE script, in front of any that the user has written there. */
export function ipxeScript(original: string, args: string): string {
  return original.replace(/^set append\b/m, `set append ${args}`);
}

/** GRUB loads the kernel and the initrds by TFTP, which is slow, so the initrd fetches the system from `url`. */
export function grubScript(original: string, args: string, url: string): string {
  return original.replace(/^set append="/m, `$&${args} plumpos.root=${url}/plumpos `).replaceAll(' /root.cpio', '');
}

/** The files that firmware and GRUB fetch by TFTP. GRUB is used only if this server hands out the addresses. */
export function tftpFiles(tree: BootTree, withGrub: boolean): string[] {
  const named = tree
    .read(GRUB_SCRIPT)
    .toString()
    .split(/\s+\/?/);
  const forGrub = ['shimx64.efi', 'grubx64.efi', ...named.filter((name) => name !== 'root.cpio')];
  return [...new Set(['undionly.kpxe', 'snponly.efi', ...(withGrub ? forGrub : [])])].filter((name) =>
    tree.files.has(name),
  );
}
