// Translates one nft(8) rule into the expressions of linux/netfilter/nf_tables.h. It knows only what the agent's own
// rules use, and rejects everything else.
import { attribute, bigEndian, data, encodeValue, nested, unsupported } from './values.ts';

const VERDICT_REGISTER = 0;
/** NFT_REG32_00. A value takes one register for every four bytes. */
const FIRST_REGISTER = 8;
const META = { mark: 3, iifname: 6, oifname: 7, nfproto: 15, l4proto: 16 } as const;
const HEADER = { network: 1, transport: 2 } as const;
const COMPARE = { equal: 0, different: 1, atMost: 3, atLeast: 5 } as const;
const NFPROTO_IPV4 = 2;
const NFPROTO_IPV6 = 10;
const NFT_NAT_DNAT = 1;
const NAMED_NUMBERS: Readonly<Record<string, string>> = { tcp: '6', udp: '17', icmpv6: '58', 'echo-request': '128' };
const CONNECTION_STATES: Readonly<Record<string, number>> = { invalid: 1, established: 2, related: 4, new: 8 };

/** A part of a packet or of its metadata, and the protocols that the packet must have for the part to exist. */
interface Field {
  readonly bytes: number;
  readonly from: { readonly meta: number } | { readonly header: number; readonly offset: number };
  readonly family?: number;
  readonly protocol?: string;
}

const DESTINATION_PORT = { bytes: 2, from: { header: HEADER.transport, offset: 2 } };
const FIELDS: Readonly<Record<string, Field>> = {
  iifname: { bytes: 16, from: { meta: META.iifname } },
  oifname: { bytes: 16, from: { meta: META.oifname } },
  'meta mark': { bytes: 4, from: { meta: META.mark } },
  'meta l4proto': { bytes: 1, from: { meta: META.l4proto } },
  'ip saddr': { bytes: 4, from: { header: HEADER.network, offset: 12 }, family: NFPROTO_IPV4 },
  'ip daddr': { bytes: 4, from: { header: HEADER.network, offset: 16 }, family: NFPROTO_IPV4 },
  'ip6 saddr': { bytes: 16, from: { header: HEADER.network, offset: 8 }, family: NFPROTO_IPV6 },
  'th dport': DESTINATION_PORT,
  'tcp dport': { ...DESTINATION_PORT, protocol: 'tcp' },
  'udp dport': { ...DESTINATION_PORT, protocol: 'udp' },
  'icmpv6 type': { bytes: 1, from: { header: HEADER.transport, offset: 0 }, family: NFPROTO_IPV6, protocol: 'icmpv6' },
};
const FIELD = Object.keys(FIELDS).join('|');
const KEY = `(?:${FIELD})(?: \\. (?:${FIELD}))*`;

/** Each statement's syntax, and how it adds to a rule. */
const STATEMENTS: readonly (readonly [RegExp, (rule: Rule, ...words: string[]) => void])[] = [
  [new RegExp(`^meta mark set (${KEY}) map @(\\w+)`), (rule, key, map) => rule.markByMap(key, map)],
  [new RegExp(`^(${KEY}) @(\\w+)`), (rule, key, set) => rule.lookUp(key, set)],
  [new RegExp(`^(${FIELD}) (\\S+)`), (rule, field, value) => rule.match(field, value)],
  [/^ct state (\S+)/, (rule, states) => rule.matchStates(states)],
  [/^(accept|drop)/, (rule, verdict) => rule.decide(verdict)],
  [/^masquerade/, (rule) => rule.add('masq')],
  [new RegExp(`^dnat ip to (${KEY}) map @(\\w+)`), (rule, key, map) => rule.redirectByMap(key, map)],
  [/^dnat to ([\d.]+)/, (rule, address) => rule.redirectTo(address)],
];

/** Turns a rule with lists such as `{ tcp, udp }` into one rule for each combination, which needs no anonymous sets. */
export function expandLists(rule: string): string[] {
  const list = /\{ ([^{}]+, [^{}]+) \}/.exec(rule);
  if (list === null) return [rule];
  return (list[1] ?? '').split(', ').flatMap((value) => expandLists(rule.replace(list[0], value)));
}

/**
 * Returns the expressions of a rule without lists, each as an NFTA_LIST_ELEM.
 * @param isDualStack whether the table's family is `inet`, in which a rule must test the IP version itself.
 * @throws PlumpError PLUMP_SYSTEM for syntax that it does not know.
 */
export function translateRule(text: string, isDualStack: boolean): Buffer[] {
  const rule = new Rule(isDualStack);
  for (let rest = text; rest !== ''; ) {
    const statement = STATEMENTS.find(([syntax]) => syntax.test(rest));
    const [whole = '', ...words] = statement?.[0].exec(rest) ?? [];
    if (statement === undefined || !/^( |$)/.test(rest.slice(whole.length))) throw unsupported(rest);
    statement[1](rule, ...words);
    rest = rest.slice(whole.length + 1);
  }
  return rule.expressions;
}

class Rule {
  readonly expressions: Buffer[] = [];
  readonly #isDualStack: boolean;
  readonly #tested = new Set<string>();

  constructor(isDualStack: boolean) {
    this.#isDualStack = isDualStack;
  }

  add(name: string, ...attributes: Buffer[]): void {
    this.expressions.push(expression(1, name, attributes));
  }

  /** Matches a value, a range `A-B`, or a prefix `ADDRESS/BITS` of whole bytes. */
  match(name: string, value: string): void {
    const field = FIELDS[name] as Field;
    const [, address, bits] = /^(.+)\/(\d+)$/.exec(value) ?? [];
    const [, low, high] = /^(\d+)-(\d+)$/.exec(value) ?? [];
    if (address !== undefined) {
      const bytes = Number(bits) / 8;
      if (!Number.isInteger(bytes)) throw unsupported(value);
      this.#load([{ ...field, bytes }]);
      this.#compare(COMPARE.equal, encodeValue(address).subarray(0, bytes));
    } else if (low !== undefined && high !== undefined) {
      this.#load([field]);
      this.#compare(COMPARE.atLeast, encodeValue(low, field.bytes));
      this.#compare(COMPARE.atMost, encodeValue(high, field.bytes));
    } else {
      this.#load([field]);
      this.#compare(COMPARE.equal, encodeValue(NAMED_NUMBERS[value] ?? value, field.bytes));
    }
  }

  matchStates(states: string): void {
    const mask = Buffer.alloc(4);
    for (const state of states.split(',')) {
      if (CONNECTION_STATES[state] === undefined) throw unsupported(state);
      mask.writeUInt8(mask.readUInt8(0) | CONNECTION_STATES[state], 0);
    }
    const zero = Buffer.alloc(4);
    this.add('ct', attribute(1, FIRST_REGISTER), attribute(2, 0));
    this.add(
      'bitwise',
      attribute(1, FIRST_REGISTER),
      attribute(2, FIRST_REGISTER),
      attribute(3, 4),
      data(4, mask),
      data(5, zero),
    );
    this.#compare(COMPARE.different, zero);
  }

  /** Matches if the key is in the set. With `result`, the set is a map, and the key's value replaces the key. */
  lookUp(key: string, set: string, ...result: Buffer[]): void {
    this.#load(fieldsOf(key));
    this.add('lookup', attribute(1, set), attribute(2, FIRST_REGISTER), ...result);
  }

  decide(verdict: string): void {
    this.add(
      'immediate',
      attribute(1, VERDICT_REGISTER),
      nested(2, nested(2, attribute(1, Number(verdict === 'accept')))),
    );
  }

  markByMap(key: string, map: string): void {
    this.lookUp(key, map, attribute(3, FIRST_REGISTER));
    this.add('meta', attribute(2, META.mark), attribute(3, FIRST_REGISTER));
  }

  redirectByMap(key: string, map: string): void {
    this.lookUp(key, map, attribute(3, FIRST_REGISTER));
    this.#redirect();
  }

  redirectTo(address: string): void {
    this.add('immediate', attribute(1, FIRST_REGISTER), data(2, encodeValue(address)));
    this.#redirect();
  }

  #redirect(): void {
    this.add('nat', attribute(1, NFT_NAT_DNAT), attribute(2, NFPROTO_IPV4), attribute(3, FIRST_REGISTER));
  }

  /** Loads fields into consecutive registers. The protocol tests come first, because they use a register too. */
  #load(fields: readonly Field[]): void {
    for (const field of fields) this.#require(field);
    let register = FIRST_REGISTER;
    for (const { from, bytes } of fields) {
      const target = attribute(1, register);
      if ('meta' in from) this.add('meta', target, attribute(2, from.meta));
      else this.add('payload', target, attribute(2, from.header), attribute(3, from.offset), attribute(4, bytes));
      register += Math.ceil(bytes / 4);
    }
  }

  #require({ family, protocol }: Pick<Field, 'family' | 'protocol'>): void {
    if (family !== undefined && this.#isDualStack) this.#testOnce(META.nfproto, family);
    if (protocol !== undefined) this.#testOnce(META.l4proto, Number(NAMED_NUMBERS[protocol]));
  }

  #testOnce(meta: number, value: number): void {
    if (this.#tested.has(`${meta} ${value}`)) return;
    this.#tested.add(`${meta} ${value}`);
    this.#load([{ bytes: 1, from: { meta } }]);
    this.#compare(COMPARE.equal, bigEndian(value, 1));
  }

  #compare(operation: number, value: Buffer): void {
    this.add('cmp', attribute(1, FIRST_REGISTER), attribute(2, operation), data(3, value));
  }
}

function fieldsOf(key: string): Field[] {
  return key.split(' . ').map((name) => FIELDS[name] as Field);
}

function expression(type: number, name: string, attributes: readonly Buffer[]): Buffer {
  return nested(type, attribute(1, name), nested(2, ...attributes));
}
