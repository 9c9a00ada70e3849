// Runs ava as root in a virtual Debian PC, for tests that need root (network namespaces, several users) when the user
// is unprivileged.

import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { avaEnvironment, avaFolder, type StartAva } from '../host/ava.ts';
import { openTools } from '../host/open-tools.ts';
import { labKernel } from './lab-kernel.ts';
import { startRootPc } from './root-pc.ts';
import { openSupplies, withWorkingKvm } from './supplies.ts';

/** Under emulation on a slow CPU, the tests take more than an hour. */
const LIMIT_SECONDS = 4 * 3600;
const SIGTERM = 15;
/** This machine's apt configuration. The tests open tool trees that were built with it. */
const APT = ['/etc/apt', '/usr/share/keyrings'];

/** A PC in which ava can be started as root. */
export interface AvaPc extends AsyncDisposable {
  readonly start: StartAva;
}

/**
 * Starts a virtual PC that has the checkout `root` and the cache mounted.
 * @throws PlumpError see openSupplies and startRootPc.
 */
export async function startAvaPc(
  root: string,
  options: {
    readonly env: Readonly<Record<string, string | undefined>>;
    readonly signal: AbortSignal;
    notice(text: string): void;
  },
): Promise<AvaPc> {
  const supplies = await openSupplies(options);
  const kernel = async () => readFile((await labKernel(supplies)).vmlinuz);
  // Fetch the toolchain that the tests compile with now, because the PC has no network.
  await openTools('libc', options);
  const directories = [root, supplies.cacheFolder, ...APT].filter((directory) => existsSync(directory));
  const vm = await startRootPc(await withWorkingKvm(supplies, kernel), directories, LIMIT_SECONDS);
  const environment = {
    PATH: `${avaFolder(root)}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
    LD_LIBRARY_PATH: options.env['LD_LIBRARY_PATH'] ?? '',
    PLUMPOS_CACHE: supplies.cacheFolder,
    PLUMPOS_SUITE: options.env['PLUMPOS_SUITE'] ?? '',
    PLUMPOS_MIRROR: options.env['PLUMPOS_MIRROR'] ?? '',
    PLUMPOS_KEYRING: options.env['PLUMPOS_KEYRING'] ?? '',
    PLUMPOS_PREPARED: options.env['PLUMPOS_PREPARED'] ?? '',
    HOME: '/root',
    LANG: 'C.UTF-8',
    ...avaEnvironment(root),
  };
  const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  return {
    start(args) {
      const stderr: Buffer[] = [];
      const argv = ['env', '-C', root, ...variables, 'ava', ...args];
      const session = vm.channel.start(argv, { onStderr: (chunk) => void stderr.push(chunk) });
      session.end();
      const stop = () => session.signal(SIGTERM);
      options.signal.addEventListener('abort', stop, { once: true });
      return {
        lines: createInterface({ input: session }),
        ended: async () => ({ status: await session.exited, stderr: Buffer.concat(stderr).toString() }),
        stop,
      };
    },
    [Symbol.asyncDispose]: () => vm[Symbol.asyncDispose](),
  };
}
