// Prepares the files that dnsmasq needs, in a file system that only this process and its children see.
import { dlopen } from 'node:ffi';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '../../common/base/errors.ts';
import { findHeadTree, unpackHeadTree } from '../head/head-tree.ts';
import { MOUNT, mount } from '../../system/linux/files/mounts.ts';

/** Every system has this directory, and nothing that the server uses is in it. */
export const PRIVATE_DIRECTORY = '/dev/shm';

const CLONE_NEWNS = 0x2_0000;
const RECURSIVE_SLAVE = 0x4000 | (1 << 19);

const { functions: libc } = dlopen(null, { unshare: { arguments: ['i32'], return: 'i32' } });

/**
 * Mounts a tmpfs in a new mount namespace, so that its files vanish with the last process, however that ends. Only the
 * main thread enters the namespace, so the files must be accessed with synchronous calls.
 */
export function mountPrivateDirectory(): void {
  if (libc.unshare(CLONE_NEWNS) !== 0) throw new PlumpError('PLUMP_SYSTEM', 'cannot create a mount namespace');
  mount({ source: 'none', target: '/', flags: RECURSIVE_SLAVE });
  const flags = MOUNT.noSuid | MOUNT.noDevices;
  mount({ source: 'plumpos-serve', target: PRIVATE_DIRECTORY, type: 'tmpfs', flags, data: 'mode=755' });
  process.umask(0o022);
}

/** Writes the TFTP root, which belongs to root, and returns its path. */
export function writeTftpRoot(files: ReadonlyMap<string, Uint8Array | string>): string {
  const root = path.join(PRIVATE_DIRECTORY, 'tftp');
  for (const [name, content] of files) {
    mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
    writeFileSync(path.join(root, name), content);
  }
  return root;
}

/**
 * Returns the command that starts the dnsmasq of a head's programs: those that this program runs from, or else those
 * in `out`. The command uses their own loader, so they need not be installed.
 * @throws PlumpError PLUMP_INPUT
 */
export async function dnsmasqCommand(out: string): Promise<string[]> {
  const own = findHeadTree(process.argv[1] ?? '', []);
  const tree = own !== undefined && 'directory' in own ? own.directory : await unpack(path.join(out, 'head.tar.zst'));
  const [program, libraries] = [path.join(tree, 'bin/dnsmasq'), path.join(tree, 'lib')];
  if (!existsSync(program)) throw staleBuild(`the programs in ${out} lack dnsmasq`);
  return [path.join(libraries, 'ld-linux-x86-64.so.2'), '--inhibit-rpath', '', '--library-path', libraries, program];
}

async function unpack(archive: string): Promise<string> {
  if (!existsSync(archive)) throw staleBuild(`there is no ${archive}, which contains dnsmasq`);
  await unpackHeadTree(archive, PRIVATE_DIRECTORY);
  const tree = path.join(PRIVATE_DIRECTORY, 'plumpos');
  // The other programs would take over 100 MB of RAM.
  const others = readdirSync(path.join(tree, 'bin')).filter((name) => name !== 'dnsmasq');
  for (const name of others) rmSync(path.join(tree, 'bin', name));
  return tree;
}

function staleBuild(problem: string): PlumpError {
  return new PlumpError('PLUMP_INPUT', problem, { hint: 'serve from the directory of a current build or release' });
}
