// The real cluster for the web server. It has exactly the rights that the local agent gives the calling user.
import os from 'node:os';
import path from 'node:path';
import type { Io } from '../../common/cli/verb.ts';
import { agentClient } from '../client/agent-client.ts';
import { LocalRuns } from './local-runs.ts';
import type { WebCluster } from './web-cluster.ts';
import type { Refusals } from './wire.ts';
import { StoreSweeps } from './store-sweeps.ts';

/** @param uid the user who runs the server */
export function agentCluster(io: Pick<Io, 'env' | 'cwd' | 'signal'>, uid: number): WebCluster {
  const state = io.env['XDG_STATE_HOME'] || path.join(io.env['HOME'] || os.homedir(), '.local/state');
  const agent = agentClient(io.signal, { waits: false });
  return {
    ...agent,
    user: uid === 0 ? 'root' : io.env['USER'] || `uid ${uid}`,
    isDemo: false,
    refusals: refusalsFor(uid),
    now: () => Date.now(),
    niceOf,
    sweeps: new StoreSweeps(() => agent.jobs.list()),
    runs: new LocalRuns(path.join(state, 'plumpos/output'), io, agent.jobs),
  };
}

/** A token that could start root's programs would be a root shell. */
function refusalsFor(uid: number): Refusals {
  return uid === 0
    ? { start: 'plumpos web starts no jobs as root: run it as an ordinary user' }
    : { settings: "only root may change settings or switch nodes off: run 'sudo plumpos web'" };
}

/** A deputy has the nice value of its job. */
function niceOf(pid: number): number | undefined {
  try {
    return os.getPriority(pid);
  } catch {
    return undefined;
  }
}
