// Recovers a launch that continued after the agent that began it was killed.
import { sleep } from '../base/clock.ts';
import type { Guest } from './guest.ts';
import { tasksOf } from './quiesce-guest.ts';
import { C_CONSTANTS } from '../model/c-constants.ts';

const LAUNCH_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 50;
const KILL_TIMEOUT_MS = 10_000;

/**
 * Waits for the launch and returns the host PID of the job's PID 1. If the program was not started, this kills what is
 * left of the launch and returns undefined.
 */
export async function findLaunchedInit(guest: Guest): Promise<number | undefined> {
  const { cgroup, context } = guest;
  const deadline = context.clock.now() + LAUNCH_TIMEOUT_MS;
  while (cgroup.populated && context.clock.now() < deadline) {
    const init = tasksOf(guest).find(({ pid, name }) => pid === 1 && name === C_CONSTANTS.INIT_NAME);
    if (init) return init.hostPid;
    await sleep(context.clock, POLL_INTERVAL_MS);
  }
  await cgroup.kill(context.clock, KILL_TIMEOUT_MS);
  return undefined;
}
