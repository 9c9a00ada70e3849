// Repeats a request while this machine's agent starts or restarts.
import { existsSync, statfsSync } from 'node:fs';
import { systemClock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { pollUntil } from '../../common/base/poll-until.ts';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import { PATHS } from '../../common/model/paths.ts';
import { PROCESS_STOPPED } from '../../common/cli/process-io.ts';

const RETRY_DELAY_MS = 200;
const NOTICE_AFTER_MS = 3000;
const START_TIMEOUT_MS = 60_000;
const FUSE_MAGIC = 0x6573_5546;

/** Whether this process belongs to a job. */
export function isInsideJob(): boolean {
  return existsSync(C_CONSTANTS.SHIM_INSIDE);
}

/**
 * Fails at once on a machine that is no member or whose agent is stopped, and in a job that has left its home.
 * @param isRepeatable whether the request may be sent again after an agent has ended without answering it
 */
export async function retryWhileAgentStarts<T>(
  send: () => Promise<T>,
  isRepeatable: boolean,
  signal: AbortSignal | undefined,
): Promise<T> {
  const clock = systemClock();
  let notice: Disposable | undefined;
  const attempt = async () => {
    try {
      return { answer: await send() };
    } catch (error) {
      if (!(error instanceof PlumpError) || error.code !== 'PLUMP_NO_AGENT' || error.cause === undefined) throw error;
      if (!(await isAgentComing())) throw error;
      if (!isRepeatable && !wasNotSent(error.cause))
        throw new PlumpError('PLUMP_NO_AGENT', 'the agent has restarted, and may or may not have carried this out');
      notice ??= clock.after(NOTICE_AFTER_MS, showNotice);
      return undefined;
    }
  };
  // A request that the user has interrupted must not be carried out later.
  const stop = AbortSignal.any([PROCESS_STOPPED, ...(signal ? [signal] : [])]);
  const polling = { clock, intervalMs: RETRY_DELAY_MS, timeoutMs: START_TIMEOUT_MS, signal: stop };
  const result = await pollUntil(attempt, polling).finally(() => notice?.[Symbol.dispose]());
  if (result !== undefined) return result.answer;
  throw new PlumpError('PLUMP_NO_AGENT', `the PlumpOS agent has not started within ${START_TIMEOUT_MS / 1000} s`, {
    hint: `'sudo journalctl -u plumpos' or ${PATHS.run}/agent.log says why`,
  });
}

function wasNotSent(cause: unknown): boolean {
  return ['ENOENT', 'ECONNREFUSED', 'EAGAIN'].includes((cause as NodeJS.ErrnoException).code ?? '');
}

function showNotice(): void {
  if (process.stderr.isTTY) process.stderr.write('plumpos: waiting for the PlumpOS agent of this machine\n');
}

async function isAgentComing(): Promise<boolean> {
  // A job on homefs may see the socket of its home, but cannot connect to it.
  if (isInsideJob()) return existsSync(PATHS.innerSocket) && statfsSync(PATHS.inner).type !== FUSE_MAGIC;
  if (existsSync(PATHS.nodeConfig)) return true;
  return await (await import('../head/head-service.ts')).headService().isComing();
}
