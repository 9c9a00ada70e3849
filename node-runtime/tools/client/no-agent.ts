// Builds the error for a failed connection to the agent.
import path from 'node:path';
import { PlumpError } from '../../common/base/errors.ts';
import { isInsideJob } from './agent-restarts.ts';

/** Returns PLUMP_DENIED if the user may not open the socket, and PLUMP_NO_AGENT otherwise. */
export function noAgent(cause: unknown): PlumpError {
  const { code, address } = (cause ?? {}) as { code?: unknown; address?: unknown };
  if (code === 'EACCES')
    return new PlumpError(
      'PLUMP_DENIED',
      `the socket of the agent, ${String(address)}, may not be opened by this user`,
      {
        hint: `ls -ld ${path.dirname(String(address))}: others must be able to enter it (mode 755)`,
        cause,
      },
    );
  return new PlumpError('PLUMP_NO_AGENT', 'no PlumpOS agent runs on this machine', {
    hint: isInsideJob()
      ? 'a job cannot reach the agent of its home if it is confined, or has run on another PC'
      : "'sudo plumpos join' makes this machine a member",
    cause,
  });
}
