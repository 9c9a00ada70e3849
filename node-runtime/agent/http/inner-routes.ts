// The routes for the processes of a job at home. They see only that job's inner jobs, under the PIDs that they know.
import { PlumpError } from '../../common/base/errors.ts';
import type { Process } from '../../jobs/home/inner-jobs.ts';
import type { AgentApi } from './agent-api.ts';
import { decodePid, decodeSignal } from './job-routes.ts';
import { callerOf, decodeBody } from './request-input.ts';
import { ROUTES, type Route } from './routes.ts';
import { INNER_SUBMISSION_ROUTES } from './submission-routes.ts';

export const INNER_ROUTES: readonly Route[] = [
  ...ROUTES.filter(({ path }) => path === '/v1/nodes'),
  ...INNER_SUBMISSION_ROUTES,
  {
    method: 'POST',
    path: '/v1/outer',
    run: async (api, request) => {
      await api.jobs.makeOuter(callerOf(request.response));
      return { json: {} };
    },
  },
  {
    method: 'GET',
    path: '/v1/jobs',
    run: (api, request) => {
      const caller = callerOf(request.response);
      const inside = new Map([...api.jobs.innerPids(caller)].map(([pid, atHome]) => [atHome, pid]));
      const inner = api.jobs.list(caller.uid).filter(({ pid }) => inside.has(pid));
      return { json: inner.map((job) => ({ ...job, pid: inside.get(job.pid) })) };
    },
  },
  {
    method: 'POST',
    path: '/v1/jobs/wait',
    run: async (api, request) => {
      const [caller, { pid }] = [callerOf(request.response), decodeBody(decodePid, request.body)];
      return { json: { ...(await api.jobs.wait(caller.uid, pidAtHome(api, caller, pid))), pid } };
    },
  },
  {
    method: 'POST',
    path: '/v1/jobs/signal',
    run: async (api, request) => {
      const [caller, { pid, signal }] = [callerOf(request.response), decodeBody(decodeSignal, request.body)];
      await api.jobs.signal(caller.uid, pidAtHome(api, caller, pid), signal);
      return { json: {} };
    },
  },
];

/** The answer to all other requests from a job. */
export function notInsideJobs(): PlumpError {
  return new PlumpError('PLUMP_NO_AGENT', 'this command is not available inside a job');
}

function pidAtHome(api: AgentApi, caller: Process, pid: number): number {
  const atHome = api.jobs.innerPids(caller).get(pid);
  if (atHome === undefined) throw new PlumpError('PLUMP_REFUSED', `this job has started no job ${pid}`);
  return atHome;
}
