// Unblocks tasks that wait for the NFS server of a home that is gone.
import { type Clock, sleep } from '../../base/clock.ts';
import type { NetworkNamespace } from '../../linux/netns.ts';
import { runCommand } from '../../linux/run-command.ts';

/** Must be longer than the interval at which the kernel's NFS client retries to connect. */
const BLACKHOLE_MS = 20_000;

/**
 * Fails all pending requests to the NFS server at an overlay address, which is unreachable until this returns. A killed
 * task with dirty data would otherwise wait forever, even after an unmount. The kernel retries every connect error
 * except EINVAL (net/sunrpc/xprtsock.c), and a blackhole route produces that error.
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
 * Removes the blackhole routes of {@link giveUpServer}, which never expire.
 * @param within one address; by default, all routes that a killed agent left behind
 */
export async function reachServers(overlay: NetworkNamespace, within = '::/0'): Promise<void> {
  await overlay.run(() => runCommand('ip', ['-6', 'route', 'flush', 'type', 'blackhole', 'root', within]));
}
