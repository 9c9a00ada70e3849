// Runs nftables commands, through the nft program or directly over netlink.
import type { NetworkNamespace } from './netns.ts';
import { runNftDirect } from './nftables/nft-direct.ts';
import type { RunCommand } from '../process/run-command.ts';

/**
 * Runs nft(8) commands as one transaction in one network namespace, and returns their output.
 * @throws PlumpError PLUMP_TOOL with nft's error message
 */
export type Nft = (commands: string) => Promise<string>;

/** The first start of nft is slow on a busy machine: it took 20 s on a slow virtual PC. */
const NFT_TIMEOUT_MS = 90_000;

/** The 32-bit image has no nft. Returns undefined on every other member. */
export function nftWithoutTools(namespace: NetworkNamespace): Nft | undefined {
  return process.arch === 'ia32' ? async (commands) => runNftDirect(namespace, commands) : undefined;
}

/** Uses the program, which starts slowly but holds no memory afterwards. `inside` must run it in the namespace. */
export function nftProgram(inside: RunCommand): Nft {
  // With `-f -`, nft opens /dev/stdin, and that link exists only if something created it at boot.
  return (commands) => inside('nft', ['-f', '/proc/self/fd/0'], { input: commands, timeoutMs: NFT_TIMEOUT_MS });
}
