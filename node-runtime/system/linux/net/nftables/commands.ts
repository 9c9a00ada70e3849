// Translates the nft(8) commands that the agent uses, one per line, into nf_tables netlink messages.
import { expandLists, translateRule } from './rules.ts';
import { attribute, data, DATA_TYPES, encodeKey, nested, TYPE_BITS, unsupported } from './values.ts';

/** The NFT_MSG_ numbers of linux/netfilter/nf_tables.h. */
export const MESSAGE = {
  newTable: 0,
  getTable: 1,
  deleteTable: 2,
  newChain: 3,
  newRule: 6,
  newSet: 9,
  getSet: 10,
  newElements: 12,
  getElements: 13,
  deleteElements: 14,
} as const;

export const FAMILIES: Readonly<Record<string, number>> = { inet: 1, ip: 2 };

/** One request, without its netlink headers. */
export interface NftMessage {
  /** The line that it came from, for error messages. */
  readonly line: string;
  readonly type: number;
  readonly family: number;
  readonly attributes: readonly Buffer[];
}

const HOOKS: Readonly<Record<string, number>> = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4 };
const PRIORITIES: Readonly<Record<string, number>> = { dstnat: -100, filter: 0, srcnat: 100 };
const NFT_SET_MAP = 0x8;
/** The user data from which nft learns that a map's values are in the CPU's byte order. Only its listings need it. */
const HOST_ORDER_VALUES = Buffer.from([1, 4, 1, 0, 0, 0]);

/** @throws PlumpError PLUMP_SYSTEM for syntax that it does not know, before anything is sent. */
export function translateCommands(text: string): NftMessage[] {
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  const messages: NftMessage[] = [];
  for (let line = lines.shift(); line !== undefined; line = lines.shift()) {
    const [, family, table] = /^table (inet|ip) (\S+) \{$/.exec(line) ?? [];
    if (family !== undefined && table !== undefined) messages.push(...translateTable(line, family, table, lines));
    else messages.push(translateCommand(line));
  }
  return messages;
}

function translateCommand(line: string): NftMessage {
  // Deleting a table without a name or a family deletes all tables.
  if (line === 'flush ruleset') return { line, type: MESSAGE.deleteTable, family: 0, attributes: [] };
  const [, verb, familyName = '', table = '', set = '', key = '', value] =
    /^(table|delete table|add element|delete element) (inet|ip) (\S+)(?: (\w+) \{ ([^,]+?)(?: : (\S+))? \})?$/.exec(
      line,
    ) ?? [];
  if (verb === undefined || verb.endsWith('element') === (set === '')) throw unsupported(line);
  const message = (type: number, ...more: Buffer[]): NftMessage => ({
    line,
    type,
    family: FAMILIES[familyName] ?? 0,
    attributes: [attribute(1, table), ...more],
  });
  if (set === '') return message(verb === 'table' ? MESSAGE.newTable : MESSAGE.deleteTable);
  const element = nested(1, data(1, encodeKey(key)), ...(value === undefined ? [] : [data(2, encodeKey(value))]));
  return message(
    verb === 'add element' ? MESSAGE.newElements : MESSAGE.deleteElements,
    attribute(2, set),
    nested(3, element),
  );
}

/** Takes the body of a table and its closing brace from `lines`. A comment must be the first line of the body. */
function translateTable(opening: string, family: string, table: string, lines: string[]): NftMessage[] {
  const messages: NftMessage[] = [];
  const add = (line: string, type: number, ...more: Buffer[]) =>
    messages.push({ line, type, family: FAMILIES[family] ?? 0, attributes: [attribute(1, table), ...more] });
  const [, comment] = /^comment "(.*)"$/.exec(lines[0] ?? '') ?? [];
  if (comment !== undefined) lines.shift();
  add(opening, MESSAGE.newTable, ...(comment === undefined ? [] : [attribute(6, commentRecord(comment))]));
  for (const line of untilBrace(lines)) {
    const [, chain] = /^chain (\w+) \{$/.exec(line) ?? [];
    if (chain === undefined) {
      add(line, MESSAGE.newSet, ...setAttributes(line), attribute(10, messages.length));
      continue;
    }
    const [hook = '', ...rules] = untilBrace(lines);
    add(line, MESSAGE.newChain, attribute(3, chain), ...hookAttributes(hook));
    for (const rule of rules.flatMap(expandLists))
      add(rule, MESSAGE.newRule, attribute(2, chain), nested(4, ...translateRule(rule, family === 'inet')));
  }
  return messages;
}

/** Removes and yields lines up to the next closing brace. */
function* untilBrace(lines: string[]): Generator<string> {
  for (let line = lines.shift(); line !== '}'; line = lines.shift()) {
    if (line === undefined) throw unsupported('a block without its closing brace');
    yield line;
  }
}

/** nft keeps a comment in the table's user data, as a record of type 0 with a length of one byte. */
function commentRecord(comment: string): Buffer {
  return Buffer.concat([Buffer.from([0, comment.length + 1]), Buffer.from(`${comment}\0`)]);
}

function hookAttributes(line: string): Buffer[] {
  const [, type, hook = '', priority = '', policy] =
    /^type (filter|nat) hook (\w+) priority (-?\w+);(?: policy (accept|drop);)?$/.exec(line) ?? [];
  const [number, order] = [HOOKS[hook], PRIORITIES[priority] ?? Number(priority)];
  if (type === undefined || number === undefined || Number.isNaN(order)) throw unsupported(line);
  return [
    nested(4, attribute(1, number), attribute(2, order)),
    attribute(5, Number(policy !== 'drop')),
    attribute(7, type),
  ];
}

function setAttributes(line: string): Buffer[] {
  const [, name, keyType = '', valueType] = /^(?:set|map) (\w+) \{ type ([\w .]+?)(?: : (\w+))?; \}$/.exec(line) ?? [];
  if (name === undefined) throw unsupported(line);
  const flags = valueType === undefined ? 0 : NFT_SET_MAP;
  const value = valueType === undefined ? [] : typeAttributes(valueType, 6);
  const order = valueType === 'mark' ? [attribute(13, HOST_ORDER_VALUES)] : [];
  return [attribute(2, name), attribute(3, flags), ...typeAttributes(keyType, 4), ...value, ...order];
}

/** Returns the attribute of a type's number, and the following one of its length. */
function typeAttributes(text: string, first: number): Buffer[] {
  const parts = text.split(' . ').map((name) => {
    if (!Object.hasOwn(DATA_TYPES, name)) throw unsupported(name);
    return DATA_TYPES[name as keyof typeof DATA_TYPES];
  });
  const id = parts.reduce((all, part) => (all << TYPE_BITS) | part.id, 0);
  const length = parts.reduce((sum, { bytes }) => sum + (parts.length > 1 ? (bytes + 3) & ~3 : bytes), 0);
  return [attribute(first, id), attribute(first + 1, length)];
}
