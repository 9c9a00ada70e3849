// Reads and writes map files, which assign member numbers to addresses as openMosix did.
import { withoutControls } from '../../base/controls.ts';
import { PlumpError } from '../../base/errors.ts';
import { isHostAddress } from '../net/ipv4.ts';
import { type NodeView, isLiving } from './member.ts';

/** One line of a map: `count` members with consecutive numbers and addresses, or (`count` 0) an alias address. */
export interface MapLine {
  readonly number: number;
  /** Address, or host name where `count` is 0 or 1. */
  readonly host: string;
  readonly count: number;
}

/** A line with its position for error messages, such as `cluster.map:3`. */
export interface LocatedMapLine extends MapLine {
  readonly where: string;
}

const MAX_NUMBER = 0xffff;
/** Every listed address is probed on the network, so their number is limited. */
const MAX_MEMBERS = 4096;

/**
 * Parses a map file (openMosix HOWTO §4.4.2). Each line is `NUMBER ADDRESS-OR-NAME COUNT`; `ALIAS` in place of the
 * count adds another address to a member; `#` starts a comment.
 * @throws PlumpError PLUMP_CONFIG with the line, for invalid syntax or a number that is given to two PCs.
 */
export function parseMap(text: string): MapLine[] {
  return parseLocatedMap(text).map(({ number, host, count }) => ({ number, host, count }));
}

/** Works like {@link parseMap}, but keeps each line's position. Errors name `file` if it is given. */
export function parseLocatedMap(text: string, file?: string): LocatedMapLine[] {
  const lines = text.split(/\r\n?|\n/).flatMap((line, i) => {
    const fields = line.replace(/#.*/s, '').trim().split(/\s+/);
    const where = file === undefined ? `line ${i + 1} of the map` : `${file}:${i + 1}`;
    return fields[0] === '' ? [] : [parseLine(fields, where)];
  });
  if (lines.length === 0)
    throw mapError(`${file ?? 'the map'} has no entry`, 'a line is NUMBER ADDRESS COUNT, for example: 1 192.168.1.1 4');
  rejectSharedNumbers(lines);
  return lines;
}

function parseLine(fields: readonly string[], where: string): LocatedMapLine {
  const [number = '', host = '', count = '', extra] = fields;
  const first = /^\d{1,5}$/.test(number) ? Number(number) : 0;
  const size = count.toUpperCase() === 'ALIAS' ? 0 : /^\d{1,5}$/.test(count) ? Number(count) : -1;
  if (extra !== undefined || size < 0 || host === '') {
    const found = withoutControls(fields.join(' '), '?').slice(0, 80);
    throw mapError(`${where}: expected NUMBER ADDRESS COUNT, found '${found}'`);
  }
  const last = first + Math.max(0, size - 1);
  if (first < 1 || last > MAX_NUMBER)
    throw mapError(`${where}: numbers go from 1 to ${MAX_NUMBER}, not '${first < 1 ? number : last}'`);
  if (!isHostAddress(host) && (/^[\d.]+$/.test(host) || !/^[\p{L}\p{N}_.-]+$/u.test(host)))
    throw mapError(`${where}: '${host}' is not the IPv4 address or the name of a host`);
  if (size > 1 && !isHostAddress(host))
    throw mapError(`${where}: a count above 1 needs an address, not the name '${host}'`);
  return { number: first, host, count: size, where };
}

function rejectSharedNumbers(lines: readonly LocatedMapLine[]): void {
  const owners = new Map<number, LocatedMapLine>();
  for (const line of lines) {
    for (let number = line.number; number < line.number + line.count; number++) {
      const owner = owners.get(number);
      if (owner !== undefined)
        throw mapError(
          `${line.where}: number ${number} is already given to ${hostOf(owner, number)} (${owner.where})`,
          'give each PC its own number; for a second address of the same PC, write NUMBER ADDRESS ALIAS',
        );
      owners.set(number, line);
    }
  }
}

function hostOf(line: MapLine, number: number): string {
  return number === line.number ? line.host : addToAddress(line.host, number - line.number);
}

/**
 * Returns the member number of each address in a map.
 * @throws PlumpError PLUMP_CONFIG for an unresolved host name, too many members, or an address that is listed twice.
 */
export function mapNumbers(lines: readonly (MapLine & { readonly where?: string })[]): Map<string, number> {
  const numbers = new Map<string, number>();
  for (const { number, host, count, where = 'invalid map' } of lines) {
    if (!isHostAddress(host)) throw mapError(`${where}: '${host}' is not the address of a host on the network`);
    for (let i = 0; i < Math.max(1, count); i++) {
      const address = addToAddress(host, i);
      if (numbers.has(address)) throw mapError(`${where}: ${address} is listed twice`);
      numbers.set(address, number + i);
    }
    if (numbers.size > MAX_MEMBERS) throw mapError(`${where}: the map has more than ${MAX_MEMBERS} members`);
  }
  return numbers;
}

/** A map that assigns each living member its current number. */
export function mapOf(nodes: readonly NodeView[]): MapLine[] {
  const living = nodes.filter((node) => isLiving(node) && node.number > 0);
  return living
    .toSorted((a, b) => a.number - b.number)
    .flatMap(({ number, addresses }) => addresses.map((host, i) => ({ number, host, count: i === 0 ? 1 : 0 })));
}

/** The lines as a map file. */
export function mapText(lines: readonly MapLine[]): string {
  return lines.map(({ number, host, count }) => `${number} ${host} ${count === 0 ? 'ALIAS' : count}\n`).join('');
}

/** The address `step` after another one. */
function addToAddress(address: string, step: number): string {
  const number = Buffer.from(address.split('.').map(Number)).readUInt32BE() + step;
  return [24, 16, 8, 0].map((shift) => (number >>> shift) & 255).join('.');
}

function mapError(message: string, hint = 'NUMBER ADDRESS COUNT, or NUMBER ADDRESS ALIAS'): PlumpError {
  return new PlumpError('PLUMP_CONFIG', message, { hint });
}
