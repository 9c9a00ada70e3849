// Asks policy-rc.d whether a package may start or stop the service (Debian Policy 9.3.3).
import { spawnSync } from 'node:child_process';

const POLICY = '/usr/sbin/policy-rc.d';
const FORBIDDEN = 101;

/** As in deb-systemd-invoke, only the status 101 forbids the action. A missing or broken program allows it. */
export function policyAllows(action: 'start' | 'stop', say: (line: string) => void): boolean {
  const { status } = spawnSync(POLICY, ['plumpos.service', action], { stdio: ['ignore', 'inherit', 'inherit'] });
  if (status === FORBIDDEN) say(`${POLICY} forbids the package to ${action} plumpos.service`);
  return status !== FORBIDDEN;
}
