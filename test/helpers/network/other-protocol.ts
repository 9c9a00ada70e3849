// Makes a member of a lab pose as another release.
import type { LabUnderTest } from '../lab/lab.ts';

/** Restarts the member's agent with this protocol number. */
export async function setProtocol(lab: LabUnderTest, machine: string, protocol: number): Promise<void> {
  const patch = `sed -i -E 's/^(var PROTOCOL =) [0-9]+/\\1 ${protocol}/' /usr/lib/plumpos/agent.cjs`;
  const restart =
    machine === 'head'
      ? 'systemctl restart plumpos; until plumpos nodes >/dev/null 2>&1; do sleep 0.2; done'
      : 'kill $(cat /run/plumpos/agent.pid)';
  lab.hangUp();
  await lab.on(machine, 'sh', '-ec', `${patch}; ${restart}`);
}
