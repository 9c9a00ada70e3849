// The fixed lists of what a bug report may contain. Whatever they do not name stays out, including future fields.
import type { HardwareResult } from './hardware.ts';

/** Tokens, WireGuard keys and join codes. No message is meant to contain one, so this is only a second guard. */
export const SECRET = /[\da-f]{32,}|[\w+/]{43}=|(?:[\dA-Z]{4}-){4,}[\dA-Z-]*/g;

type Source = Readonly<Record<string, unknown>>;
type Entry = Record<string, unknown>;

const names = (list: string): readonly string[] => list.split(/\s+/);

const STATUS = names('phase name number kind role image version kernel secureBoot uptimeSeconds speed members');
const MIGRATION = names('state criu reason');
const NIC = names('name driver carrier state address prefix engine');
const CHECK = names('name ok text');
const MEMBER = names(
  'name state self kind role protocol image kernel abi criu cpus memoryMB speed load freeMB silentMs',
);
const SETTINGS = names(`block stay lstay quiet brought remote role lostTtlSeconds orphanTtlSeconds lingerSeconds jobs
  queue moves checkpointsMB speed idleSeconds loadLimit cpuLimit`);
/** These fields of events and log records hold numbers, or the names of members and NICs. */
const DETAILS = names('pid job name from to host by nic port bytes frozenMs totalMs ms');

/** The events about machines. The texts of all others can quote a job's program, arguments or files. */
const EVENT_WITH_TEXT = /^(agent|clock|cluster|history|member|migration|nic|power|settings|speed)\.[a-z-]+$/;
/** The log messages about machines, whose causes are kept. */
const MESSAGE_WITH_CAUSE = /\b(overlay|WireGuard|NIC|discovery|gossip|load socket|balancer|clock|CRIU|MAC)\b/;
/** A message of fixed words. One that was built from an error has a colon, a quote or a path. */
const FIXED_MESSAGE = /^(?:[\w ,-]|'s\b|\/mfs\b)+$/;
const STACK_FRAME = /^\s+at (?:[\w.#<>[\] $]+ \()?(?:\/usr\/lib\/plumpos\/|node:)[\w./-]+:\d+:\d+\)?$/;
const ERROR_CLASS = /^\w*Error\b/;

export function statusEntry(status: Source): Entry {
  return {
    ...pick(status, STATUS),
    migration: pick(status['migration'], MIGRATION),
    nics: pickAll(status['nics'], NIC),
    checks: pickAll(status['checks'], CHECK),
    unchecked: pickAll(status['unchecked'], CHECK),
  };
}

export function memberEntries(members: unknown): Entry[] {
  return pickAll(members, MEMBER);
}

/** Each node has applied these rules to its own report. */
export function hardwareEntries(nodes: readonly HardwareResult[]): Entry[] {
  return nodes.map((node) => ({
    ...pick(node, ['name', 'error']),
    report: node.report?.map((line) => line.replace(SECRET, '[secret]')),
  }));
}

export function settingsEntry(settings: unknown): Entry {
  return pick(settings, SETTINGS);
}

export function eventEntry(event: Source): Entry {
  const text = EVENT_WITH_TEXT.test(String(event['type'])) ? ['text'] : [];
  return { ...pick(event, ['time', 'type', ...text]), ...pick(event['fields'], DETAILS) };
}

/** Returns what may be shown of a line of the agent's log. Of a crash, that is the error's class and its stack. */
export function logEntry(line: string): Entry | string | undefined {
  const record = parseRecord(line);
  if (record === undefined) return STACK_FRAME.test(line) ? line.trim() : ERROR_CLASS.exec(line)?.[0];
  const { time, event, message } = record;
  if (event !== undefined) return eventEntry({ time, type: event, text: message, fields: record });
  const [words = ''] = String(message).split(': ');
  const isFixed = FIXED_MESSAGE.test(words);
  const cause = isFixed && MESSAGE_WITH_CAUSE.test(words) && record['job'] === undefined ? ['error', 'why'] : [];
  return {
    ...pick(record, ['time', 'level', 'service']),
    ...(isFixed && pick({ message: words }, ['message'])),
    ...pick(record, [...DETAILS, ...cause]),
  };
}

function parseRecord(line: string): Source | undefined {
  try {
    return line.startsWith('{"time":') ? (JSON.parse(line) as Source) : undefined;
  } catch {
    return undefined;
  }
}

/** Takes only plain values, so that nothing nested comes along. */
function pick(source: unknown, fields: readonly string[]): Entry {
  const entry: Entry = {};
  for (const field of fields) {
    const value = (source as Source | null | undefined)?.[field];
    if (typeof value === 'string') entry[field] = value.replace(SECRET, '[secret]');
    else if (typeof value === 'number' || typeof value === 'boolean') entry[field] = value;
  }
  return entry;
}

function pickAll(sources: unknown, fields: readonly string[]): Entry[] {
  return Array.isArray(sources) ? sources.map((source) => pick(source, fields)) : [];
}
