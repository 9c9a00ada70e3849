import { type Clock, sleep } from '../../base/clock.ts';
import type { NetworkNamespace } from '../../linux/netns.ts';
import { runCommand } from '../../linux/run-command.ts';

/** Longer than the kernel's NFS client waits between two tries to connect. */
const BLACKHOLE_MS = 20_000;

/**
 * Lets everything fail that waits for the NFS server at an overlay address; nothing goes there until this returns. A killed task with
 * unwritten data would wait for ever for a server that is gone, whatever is unmounted (evidence f7 §4): the kernel tries again after
 * every error but EINVAL (net/sunrpc/xprtsock.c), which is what connect(2) says of a blackhole route.
 * @throws PlumpError PLUMP_TOOL
 */
export async function giveUpServer(overlay: NetworkNamespace, address: string, clock: Clock): Promise<void> {
  await overlay.run(() => runCommand('ip', ['-6', 'route', 'replace', 'blackhole', address]));
  try {
    await overlay.run(() => runCommand('ss', ['--kill', '--tcp', '--numeric', 'dst', `[${address}]`]));
    await sleep(clock, BLACKHOLE_MS);
  } finally {
    await reachServers(overlay, address);
  }
}

/**
 * Takes such routes away, for they do not expire.
 * @param within an address; without one all that an agent left which was killed meanwhile
 */
export async function reachServers(overlay: NetworkNamespace, within = '::/0'): Promise<void> {
  await overlay.run(() => runCommand('ip', ['-6', 'route', 'flush', 'type', 'blackhole', 'root', within]));
}
