// The agent's process: its signals and its exit status.
import { messageOf } from '../common/base/errors.ts';
import { LEAVE_TIMES } from '../common/model/member/leave-times.ts';

/**
 * Runs `main` and exits when it ends. SIGTERM and SIGINT abort `stop` and give `main` a limited time to leave the
 * cluster. SIGHUP exits at once without cleaning up, so that jobs and guests keep running for the next agent.
 */
export function runDaemon(main: (stop: AbortSignal) => Promise<void>): void {
  const stop = new AbortController();
  process.on('SIGHUP', () => process.exit(0));
  for (const name of ['SIGTERM', 'SIGINT'] as const)
    process.on(name, () => {
      stop.abort(new Error(`stopped by ${name}`));
      setTimeout(() => process.exit(1), LEAVE_TIMES.agent).unref();
    });
  main(stop.signal).then(
    () => process.exit(0),
    (error: unknown) => {
      process.stderr.write(`plumpos agent: ${messageOf(error)}\n`);
      process.exit(1);
    },
  );
}

/** Resolves when the signal has aborted, which may have happened during start-up. */
export function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
}
