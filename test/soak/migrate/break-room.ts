import { setTimeout as wait } from 'node:timers/promises';
import { killAgent } from '../../helpers/agents.ts';
import type { LabUnderTest } from '../../helpers/lab.ts';
import type { Fault, Stage } from './plan.ts';

const START_TRIES = 3;
const BACK_SECONDS = 900;

/** Runs a fault from its beginning to where all is good again. */
export async function breakRoom(lab: LabUnderTest, { home }: Stage, fault: Fault, signal: AbortSignal): Promise<void> {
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

/** `lab start` waits until all see each other, and on a busy PC not long enough: only a node that stays off is broken. */
async function switchOn(lab: LabUnderTest, member: string): Promise<void> {
  for (let tries = 1; ; tries++) {
    const { status, stderr } = await lab.run(['start', member]);
    if (status === 0) return;
    if ((await lab.list()).find(({ name }) => name === member)?.state === 'running') break;
    if (tries === START_TRIES) throw new Error(`${member} does not start: ${stderr}`);
  }
  const isBack = (states: readonly string[]) => states.includes(`${member} alive`);
  if (!isBack(await lab.poll(() => lab.states('head'), isBack, BACK_SECONDS)))
    throw new Error(`${member} does not come back`);
}

/** In few words. */
export function faultText(fault: Fault): string {
  if (fault.kind === 'agent') return `agent of ${fault.member} killed`;
  if (fault.kind === 'power') return `${fault.member} without power for ${fault.seconds} s`;
  return `${fault.member} cut off from ${fault.other ?? 'all'} for ${fault.seconds} s`;
}
