// Defines and validates the requests on the lab's control socket.

import { PlumpError } from '#runtime/common/base/errors.ts';

/** The types that a request field can have. */
interface Kinds {
  text: string;
  flag: boolean;
  number: number;
  words: readonly string[];
}

/** The fields of every request. An empty string means that the field is not set. */
const REQUESTS = {
  list: {},
  add: { nodes: 'number', heads: 'number', append: 'text', noJoin: 'flag', netboot: 'text' },
  exec: { name: 'text', argv: 'words', tty: 'flag', seconds: 'number' },
  console: { name: 'text' },
  cut: { name: 'text', other: 'text', carrier: 'flag' },
  mend: {},
  speed: { names: 'words', fraction: 'number' },
  link: { names: 'words', limits: 'text' },
  kill: { names: 'words' },
  start: { names: 'words' },
  off: { names: 'words' },
  down: {},
} as const satisfies Record<string, Record<string, keyof Kinds>>;

type Requests = typeof REQUESTS;

export type RequestVerb = keyof Requests;

export type RequestOf<V extends RequestVerb> = { readonly verb: V } & {
  readonly [F in keyof Requests[V]]: Requests[V][F] extends keyof Kinds ? Kinds[Requests[V][F]] : never;
};

/** A request from a `plumpos lab` command to the lab process. */
export type LabRequest = { [V in RequestVerb]: RequestOf<V> }[RequestVerb];

/** @throws PlumpError PLUMP_PROTOCOL for an invalid request. */
export function decodeRequest(bytes: Buffer): LabRequest {
  const value = parse(bytes);
  const fields: Readonly<Record<string, keyof Kinds>> | undefined = Object.hasOwn(REQUESTS, String(value['verb']))
    ? REQUESTS[value['verb'] as RequestVerb]
    : undefined;
  if (fields === undefined) throw invalidRequest('an unknown verb');
  for (const [name, kind] of Object.entries(fields))
    if (!hasKind(value[name], kind)) throw invalidRequest(`a bad '${name}'`);
  const extra = Object.keys(value).find((name) => name !== 'verb' && !Object.hasOwn(fields, name));
  if (extra !== undefined) throw invalidRequest(`an unknown field '${extra}'`);
  return value as unknown as LabRequest;
}

function parse(bytes: Buffer): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(bytes.toString());
    if (typeof value === 'object' && value !== null) return value as Record<string, unknown>;
  } catch {
    // Reported below.
  }
  throw invalidRequest('a body that is not a JSON object');
}

function hasKind(value: unknown, kind: keyof Kinds): boolean {
  if (kind === 'words') return Array.isArray(value) && value.every((word) => typeof word === 'string');
  if (kind === 'number') return Number.isFinite(value);
  return typeof value === (kind === 'text' ? 'string' : 'boolean');
}

function invalidRequest(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `the lab received a request with ${what}`, {
    hint: 'if another version of PlumpOS started the lab, run plumpos lab down and start it again',
  });
}
