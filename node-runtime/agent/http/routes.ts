// The routes of the local HTTP API for status, members, events and joining, and the types that all routes share.
import type { ServerResponse } from 'node:http';
import { list, object, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { AgentApi } from './agent-api.ts';
import { followEvents } from './event-stream.ts';
import { metricsText } from './metrics.ts';
import { decodeBody } from './request-input.ts';

/** A request whose body has been read and parsed as JSON. */
export interface ApiRequest {
  readonly query: URLSearchParams;
  readonly body: unknown;
  /** The caller's uid, as reported by the kernel. */
  readonly uid: number | undefined;
  readonly response: ServerResponse;
}

/** A route's response: JSON, text, or undefined if the route writes the response itself. */
export type Answer = { readonly json: unknown } | { readonly text: string } | undefined;

/** One endpoint of the API. Only root may call a route that has `mutates`. */
export interface Route {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly mutates?: true;
  run(api: AgentApi, request: ApiRequest): Promise<Answer> | Answer;
}

/** All routes except those in job-routes.ts. */
export const ROUTES: readonly Route[] = [
  { method: 'GET', path: '/healthz', run: (api) => ({ json: { phase: api.phase() } }) },
  { method: 'GET', path: '/metrics', run: metrics },
  { method: 'GET', path: '/v1/status', run: status },
  { method: 'GET', path: '/v1/nodes', run: nodes },
  { method: 'GET', path: '/v1/events', run: events },
  { method: 'GET', path: '/v1/speed', run: (api) => ({ json: api.speed.view() }) },
  { method: 'POST', path: '/v1/speed/tune', mutates: true, run: async (api) => ({ json: await api.speed.tune() }) },
  { method: 'POST', path: '/v1/leave', mutates: true, run: leave },
  { method: 'POST', path: '/v1/join', mutates: true, run: join },
  { method: 'POST', path: '/v1/map', mutates: true, run: map },
  { method: 'POST', path: '/v1/peers', mutates: true, run: peers },
  { method: 'POST', path: '/v1/address', mutates: true, run: address },
];

async function status(api: AgentApi): Promise<Answer> {
  await api.refreshChecks();
  return { json: api.status() };
}

async function metrics(api: AgentApi): Promise<Answer> {
  await api.refreshChecks();
  return { text: metricsText(api) };
}

/** `ask=missing` first queries the members whose load is unknown, and `ask=OVERLAY` the member with that address. */
async function nodes(api: AgentApi, { query }: ApiRequest): Promise<Answer> {
  const ask = query.get('ask');
  if (ask !== null) await api.askLoads(ask === 'missing' ? undefined : ask);
  return { json: api.nodes() };
}

function events(api: AgentApi, { query, response }: ApiRequest): Answer {
  const after = Number(query.get('after') ?? 0);
  if (!Number.isSafeInteger(after) || after < 0)
    throw new PlumpError('PLUMP_USAGE', "the parameter 'after' must be an event number");
  if (query.get('follow') !== '1') return { json: api.events.since(after) };
  followEvents(api.events, after, response);
  return undefined;
}

async function leave(api: AgentApi): Promise<Answer> {
  await api.leave();
  return { json: { phase: api.phase() } };
}

async function join(api: AgentApi, { body }: ApiRequest): Promise<Answer> {
  await api.join(optionalText(body, 'code'));
  return { json: { phase: api.phase() } };
}

function map(api: AgentApi, { body }: ApiRequest): Answer {
  api.setMap(optionalText(body, 'map'));
  return { json: {} };
}

function peers(api: AgentApi, { body }: ApiRequest): Answer {
  api.setPeers(decodeBody(object({ peers: list(text()) }), body).peers);
  return { json: {} };
}

async function address(api: AgentApi, { body }: ApiRequest): Promise<Answer> {
  const nic = optionalText(body, 'nic');
  const cidr = optionalText(body, 'cidr');
  if (nic === undefined || cidr === undefined)
    throw new PlumpError('PLUMP_USAGE', 'the fields nic and cidr are required');
  await api.setAddress(nic, cidr, optionalText(body, 'gateway'));
  return { json: {} };
}

function optionalText(body: unknown, key: string): string | undefined {
  if (body === undefined) return undefined;
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw new PlumpError('PLUMP_USAGE', 'the body must be a JSON object');
  const value = (body as Record<string, unknown>)[key];
  if (value !== undefined && typeof value !== 'string') throw new PlumpError('PLUMP_USAGE', `${key} must be a string`);
  return value;
}
