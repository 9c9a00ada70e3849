// Recovers a launch that continued after the agent that began it was killed.
import type { Guest } from '../guest.ts';
import { tasksOf } from '../tasks/guest-tasks.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';

const LAUNCH_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 50;

/** Waits for the launch. Returns the host PID of the job's PID 1, or undefined if there is none. */
export async function findLaunchedInit(guest: Guest): Promise<number | undefined> {
  const { cgroup, context } = guest;
  const findInit = () =>
    tasksOf(guest).find(({ pid, name }) => (pid === 1 || guest.spec.hasHomePids) && name === C_CONSTANTS.INIT_NAME);
  const polling = { clock: context.clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: LAUNCH_TIMEOUT_MS };
  const init = await pollUntil(() => (cgroup.populated ? findInit() : 'empty'), polling);
  return typeof init === 'object' ? init.hostPid : undefined;
}
