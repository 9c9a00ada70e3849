// The strict decoder for SSDP messages whose signature has been verified.
import { PlumpError } from '../../../common/base/errors.ts';
import { isHostAddress } from '../../../common/model/net/ipv4.ts';
import { type Endpoint, PROTOCOL } from '../../../common/model/member/member.ts';
import { isWireGuardKey } from '../../../common/model/net/overlay-address.ts';
import { type Announcement, type AnnouncementKind, MAX_ENDPOINTS, SERVICE, type Via } from './announcement.ts';

const START_LINES: Readonly<Record<string, 'notify' | 'search' | 'response'>> = {
  'NOTIFY * HTTP/1.1': 'notify',
  'M-SEARCH * HTTP/1.1': 'search',
  'HTTP/1.1 200 OK': 'response',
};

/** Standard SSDP headers that are ignored. Any other unknown header is rejected. */
const IGNORED_HEADERS = new Set(['HOST', 'USN', 'LOCATION', 'CACHE-CONTROL', 'SERVER', 'DATE', 'EXT', 'MAN', 'MX']);
const SERVICE_HEADERS = { notify: 'NT', search: 'ST', response: 'ST' } as const;

/**
 * Decodes a verified message. It must begin with one of three start lines. Each header must be known, appear once, have
 * the form `NAME: value` in printable ASCII, and match its pattern.
 * @throws PlumpError PLUMP_PROTOCOL that names the invalid line
 */
export function decodeAnnouncement(message: Buffer): Announcement {
  const text = message.toString('latin1');
  const [first = '', ...lines] = text.slice(0, -4).split('\r\n');
  const form = START_LINES[first];
  if (form === undefined || !text.endsWith('\r\n\r\n')) throw invalid('start line or message end');
  const fields = readFields(lines);
  if (take(fields, SERVICE_HEADERS[form], /^.{1,64}$/) !== SERVICE) throw invalid(SERVICE_HEADERS[form]);
  const [bootId = '', seq = ''] = take(fields, 'X-PLUMP-SEQ', /^[\w-]{11}\.[1-9]\d{0,14}$/).split('.');
  const port = Number(take(fields, 'X-PLUMP-PORT', /^[1-9]\d{0,4}$/));
  if (port > 65535) throw invalid('X-PLUMP-PORT');
  const announcement = {
    kind: kindOf(form, fields),
    via: take(fields, 'X-PLUMP-VIA', /^(multicast|broadcast|unicast)$/) as Via,
    protocol: Number(take(fields, 'X-PLUMP-PROTOCOL', /^[1-9]\d{0,4}$/)),
    publicKey: publicKey(fields),
    port,
    endpoints: endpoints(take(fields, 'X-PLUMP-LAN', /^[\d./ ]{0,160}$/), port),
    name: take(fields, 'X-PLUMP-NAME', /^[A-Za-z0-9][A-Za-z0-9.-]{0,62}$/),
    image: take(fields, 'X-PLUMP-IMAGE', /^[\w.-]{0,64}$/),
    bootId,
    seq: Number(seq),
  };
  take(fields, 'X-PLUMP-SIG', /^[\w-]{43}$/);
  refuseUnknown(fields, announcement.protocol);
  return announcement;
}

function readFields(lines: readonly string[]): Map<string, string> {
  const fields = new Map<string, string>();
  for (const line of lines) {
    const [, name, value] = /^([A-Z][A-Z-]{0,31}): ?([\x20-\x7e]*)$/.exec(line) ?? [];
    if (name === undefined || value === undefined) throw invalid('header line, expected NAME: value');
    if (fields.has(name)) throw invalid(`${name}, which appears twice`);
    fields.set(name, value);
  }
  return fields;
}

/** Returns a header's value and removes the header, so that only unknown headers remain at the end. */
function take(fields: Map<string, string>, name: string, pattern: RegExp): string {
  const value = fields.get(name);
  if (value === undefined || !pattern.test(value)) throw invalid(name);
  fields.delete(name);
  return value;
}

/**
 * A member with another protocol version may send extra X-PLUMP headers. They are tolerated, so that the member can be
 * listed as incompatible.
 */
function refuseUnknown(fields: Map<string, string>, protocol: number): void {
  for (const name of fields.keys())
    if (!IGNORED_HEADERS.has(name) && !(protocol !== PROTOCOL && name.startsWith('X-PLUMP-'))) throw invalid(name);
}

function publicKey(fields: Map<string, string>): string {
  const key = take(fields, 'X-PLUMP-KEY', /^.{44}$/);
  if (!isWireGuardKey(key)) throw invalid('X-PLUMP-KEY');
  return key;
}

function kindOf(form: 'notify' | 'search' | 'response', fields: Map<string, string>): AnnouncementKind {
  if (form !== 'notify') return form;
  return take(fields, 'NTS', /^ssdp:(alive|byebye)$/) === 'ssdp:alive' ? 'alive' : 'bye';
}

function endpoints(text: string, port: number): Endpoint[] {
  const cidrs = text === '' ? [] : text.split(' ');
  if (cidrs.length > MAX_ENDPOINTS) throw invalid('X-PLUMP-LAN');
  return cidrs.map((cidr) => {
    const [address = '', length = ''] = cidr.split('/');
    if (!isHostAddress(address) || !/^([1-9]|[12]\d|3[0-2])$/.test(length) || cidr.split('/').length !== 2)
      throw invalid('X-PLUMP-LAN');
    return { address, prefix: Number(length), port };
  });
}

function invalid(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `cannot decode an SSDP announcement: invalid ${what}`);
}
