// Validates the agent's responses about members, status and events.
import { PlumpError } from '../base/errors.ts';
import type { ClusterEvent } from '../model/event.ts';
import type { NodeView } from '../model/member.ts';
import type { Status } from '../model/status.ts';

type Kind = 'string' | 'number' | 'boolean' | 'list' | 'object';

const NODE = {
  id: 'string',
  number: 'number',
  name: 'string',
  state: 'string',
  overlay: 'string',
  image: 'string',
  kernel: 'string',
  kind: 'string',
  role: 'string',
  addresses: 'list',
  endpoints: 'list',
  self: 'boolean',
  silentMs: 'number',
} as const satisfies Partial<Record<keyof NodeView, Kind>>;

const STATUS = {
  phase: 'string',
  name: 'string',
  number: 'number',
  kind: 'string',
  role: 'string',
  image: 'string',
  version: 'string',
  kernel: 'string',
  overlay: 'string',
  hasSecret: 'boolean',
  nics: 'list',
  checks: 'list',
  members: 'number',
} as const satisfies Partial<Record<keyof Status, Kind>>;

const EVENT = {
  seq: 'number',
  time: 'string',
  type: 'string',
  text: 'string',
  fields: 'object',
} as const satisfies Record<keyof ClusterEvent, Kind>;

/** Decodes the response of /v1/nodes. Fields that a newer agent adds are passed through. */
export function decodeNodes(value: unknown): NodeView[] {
  return decodeAnswer(value, 'nodes', (item) => checked<NodeView>(item, NODE, 'a node'));
}

/** Decodes the response of /v1/status. */
export function decodeStatus(value: unknown): Status {
  return checked<Status>(value, STATUS, 'the status');
}

/** Decodes one event. */
export function decodeEvent(value: unknown): ClusterEvent {
  return checked<ClusterEvent>(value, EVENT, 'an event');
}

/** Decodes each item of a list. */
export function decodeAnswer<T>(value: unknown, what: string, decode: (item: unknown) => T): T[] {
  if (!Array.isArray(value)) throw decodeError(`${what} is not a list`);
  return value.map(decode);
}

function checked<T>(value: unknown, fields: Readonly<Record<string, Kind>>, what: string): T {
  if (typeof value !== 'object' || value === null) throw decodeError(`${what} is not an object`);
  for (const [field, kind] of Object.entries(fields)) {
    const given = (value as Record<string, unknown>)[field];
    const matches = kind === 'list' ? Array.isArray(given) : typeof given === kind && given !== null;
    if (!matches) throw decodeError(`${what} has no ${kind} '${field}'`);
  }
  return value as T;
}

function decodeError(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `cannot decode the agent's response: ${what}`, {
    hint: 'the tools and the agent may be different versions',
  });
}
