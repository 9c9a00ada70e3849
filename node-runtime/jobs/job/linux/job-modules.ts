// Loads the kernel modules that jobs need.
import type { RunCommand } from '../../../system/linux/process/run-command.ts';

/** The modules for files and job networks, and the socket diagnostics without which CRIU cannot dump any socket. */
const MODULES =
  'fuse ip6_tunnel veth tun unix_diag inet_diag tcp_diag udp_diag raw_diag netlink_diag af_packet_diag'.split(' ');

/** Modules that are built in or missing are silently skipped. */
export async function loadJobModules(run: RunCommand): Promise<void> {
  await run('modprobe', ['-a', '-q', ...MODULES], { timeoutMs: 60_000 }).catch(() => '');
}
