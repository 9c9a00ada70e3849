// Injects the faults of `plumpos soak migrate` into a lab and repairs them.
import { setTimeout as wait } from 'node:timers/promises';
import { killAgent } from '../../helpers/agents.ts';
import type { LabUnderTest } from '../../helpers/lab.ts';
import type { Fault, SoakCluster } from './plan.ts';

const START_TRIES = 3;
const REJOIN_SECONDS = 900;

/** Injects a fault and returns once it has been repaired. */
export async function injectFault(
  lab: LabUnderTest,
  { home }: SoakCluster,
  fault: Fault,
  signal: AbortSignal,
): Promise<void> {
  if (fault.kind === 'agent') {
    await lab.on(fault.member, 'sh', '-c', killAgent(fault.member === home));
  } else if (fault.kind === 'cut') {
    await lab.ok('cut', fault.member, ...(fault.other === undefined ? [] : [fault.other]));
    await wait(fault.seconds * 1000, undefined, { signal });
    await lab.ok('mend');
  } else {
    await lab.ok('kill', fault.member);
    await wait(fault.seconds * 1000, undefined, { signal });
    await switchOn(lab, fault.member);
  }
}

/** Powers a node on. `lab start` can time out on a busy host while the node boots, so a running node is awaited. */
async function switchOn(lab: LabUnderTest, member: string): Promise<void> {
  for (let tries = 1; ; tries++) {
    const { status, stderr } = await lab.run(['start', member]);
    if (status === 0) return;
    if ((await lab.list()).find(({ name }) => name === member)?.state === 'running') break;
    if (tries === START_TRIES) throw new Error(`starting ${member} failed ${START_TRIES} times: ${stderr}`);
  }
  const isBack = (states: readonly string[]) => states.includes(`${member} alive`);
  if (!isBack(await lab.poll(() => lab.states('head'), isBack, REJOIN_SECONDS)))
    throw new Error(`${member} did not rejoin the cluster within ${REJOIN_SECONDS} s`);
}

/** Describes a fault for the progress log. */
export function faultText(fault: Fault): string {
  if (fault.kind === 'agent') return `agent of ${fault.member} killed`;
  if (fault.kind === 'power') return `${fault.member} without power for ${fault.seconds} s`;
  return `${fault.member} cut off from ${fault.other ?? 'all'} for ${fault.seconds} s`;
}
