// The routes of the local HTTP API for jobs, ordinary processes, guests and `plumpos ctl`.
import { boolean, choice, integer, list, object, optional, text } from '../../common/base/decoder.ts';
import { JOB_HINTS } from '../../common/model/job/job.ts';
import { decodeBody, requireUid } from './request-input.ts';
import type { Route } from './routes.ts';

const pid = integer(1, 2 ** 22);
export const decodePid = object({ pid });
const decodeMigrate = object({ pid, to: text({ max: 256 }) });
export const decodeSignal = object({ pid, signal: integer(1, 64) });
const nodes = optional(list(text({ max: 256 }), 4096));
const decodeSteer = object({
  pid,
  locked: optional(boolean),
  mask: optional(object({ only: nodes, not: nodes })),
  hints: optional(list(choice(...JOB_HINTS), 8)),
});
const decodeSwitch = object({ on: boolean });
const decodeNice = object({ pid, nice: integer(-20, 19) });

/** The caller's uid decides which jobs it may see and control. */
export const JOB_ROUTES: readonly Route[] = [
  { method: 'GET', path: '/v1/jobs', run: (api, { uid }) => ({ json: api.jobs.list(requireUid(uid)) }) },
  { method: 'GET', path: '/v1/queue', run: (api, { uid }) => ({ json: api.jobs.queue(requireUid(uid)) }) },
  { method: 'GET', path: '/v1/guests', run: async (api) => ({ json: await api.jobs.guests() }) },
  { method: 'GET', path: '/v1/places', run: async (api) => ({ json: await api.jobs.places() }) },
  { method: 'GET', path: '/v1/moves', run: (api) => ({ json: api.jobs.moves() }) },
  {
    method: 'POST',
    path: '/v1/jobs/why',
    run: async (api, { uid, body }) => ({ json: await api.jobs.why(requireUid(uid), decodeBody(decodePid, body).pid) }),
  },
  {
    method: 'POST',
    path: '/v1/jobs/migrate',
    run: async (api, { uid, body }) => {
      const { pid: job, to } = decodeBody(decodeMigrate, body);
      return { json: await api.jobs.migrate(requireUid(uid), job, to) };
    },
  },
  {
    method: 'POST',
    path: '/v1/jobs/progress',
    run: async (api, { uid, body }) => ({
      json: await api.jobs.progress(requireUid(uid), decodeBody(decodePid, body).pid),
    }),
  },
  {
    method: 'POST',
    path: '/v1/jobs/signal',
    run: async (api, { uid, body }) => {
      const { pid: job, signal } = decodeBody(decodeSignal, body);
      await api.jobs.signal(requireUid(uid), job, signal);
      return { json: {} };
    },
  },
  {
    method: 'POST',
    path: '/v1/jobs/nice',
    run: async (api, { uid, body }) => {
      const { pid: job, nice } = decodeBody(decodeNice, body);
      await api.jobs.nice(requireUid(uid), job, nice);
      return { json: {} };
    },
  },
  {
    method: 'POST',
    path: '/v1/jobs/steer',
    run: async (api, { uid, body }) => {
      const { pid: job, ...change } = decodeBody(decodeSteer, body);
      await api.jobs.steer(requireUid(uid), job, change);
      return { json: {} };
    },
  },
  {
    method: 'POST',
    path: '/v1/jobs/wait',
    run: async (api, { uid, body }) => ({
      json: await api.jobs.wait(requireUid(uid), decodeBody(decodePid, body).pid),
    }),
  },
  {
    method: 'POST',
    path: '/v1/jobs/forget',
    run: async (api, { uid, body }) => {
      await api.jobs.forget(requireUid(uid), decodeBody(decodePid, body).pid);
      return { json: {} };
    },
  },
  {
    method: 'GET',
    path: '/v1/processes',
    run: async (api, { uid }) => ({ json: await api.jobs.processes().list(requireUid(uid)) }),
  },
  {
    method: 'POST',
    path: '/v1/processes/capture',
    run: async (api, { uid, body }) => ({
      json: await api.jobs.capture(requireUid(uid), decodeBody(decodePid, body).pid),
    }),
  },
  { method: 'GET', path: '/v1/auto', run: (api, { uid }) => ({ json: api.jobs.processes().auto(requireUid(uid)) }) },
  {
    method: 'POST',
    path: '/v1/auto',
    run: (api, { uid, body }) => ({
      json: api.jobs.processes().auto(requireUid(uid), decodeBody(decodeSwitch, body).on),
    }),
  },
  { method: 'GET', path: '/v1/ctl', run: (api) => ({ json: api.jobs.settings() }) },
  {
    method: 'POST',
    path: '/v1/ctl',
    mutates: true,
    run: async (api, { body }) => ({ json: await api.jobs.changeAndSave(body) }),
  },
  { method: 'POST', path: '/v1/ctl/expel', mutates: true, run: async (api) => ({ json: await api.jobs.expel() }) },
  { method: 'POST', path: '/v1/ctl/bring', mutates: true, run: async (api) => ({ json: await api.jobs.bring() }) },
];
