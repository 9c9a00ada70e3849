// Builds DHCP server messages for tests.

/** The fields of a reply. Tests may set invalid values. */
export interface ReplyFields {
  readonly xid: number;
  /** Six bytes, separated by colons. */
  readonly mac: string;
  /** 2 offer, 5 ack, 6 nak. */
  readonly type: number;
  readonly address?: string;
  readonly server?: string;
  readonly mask?: string;
  readonly leaseSeconds?: number;
  /** Additional or replacement options by code. The value undefined omits an option. */
  readonly options?: Readonly<Record<number, readonly number[] | undefined>>;
  readonly op?: number;
  readonly cookie?: number;
}

/** Builds the message byte by byte, so that the codec under test does not produce its own input. */
export function dhcpReply(fields: ReplyFields): Buffer {
  const { xid, mac, type, address = '10.10.0.77', server = '10.10.0.1', mask = '255.255.255.0' } = fields;
  const header = Buffer.alloc(240);
  header.set([fields.op ?? 2, 1, 6, 0]);
  header.writeUInt32BE(xid, 4);
  header.writeUInt16BE(0x8000, 10);
  header.set(dotted(address), 16);
  header.set(
    mac.split(':').map((byte) => Number.parseInt(byte, 16)),
    28,
  );
  header.writeUInt32BE(fields.cookie ?? 0x63825363, 236);
  const lease = Buffer.alloc(4);
  lease.writeUInt32BE(fields.leaseSeconds ?? 3600);
  const options: Record<number, readonly number[] | undefined> = {
    53: [type],
    54: dotted(server),
    51: [...lease],
    1: dotted(mask),
    ...fields.options,
  };
  const encoded = Object.entries(options).flatMap(([code, bytes]) =>
    bytes === undefined ? [] : [Number(code), bytes.length, ...bytes],
  );
  return Buffer.concat([header, Buffer.from([...encoded, 255])]);
}

/** Converts a dotted address to its four bytes. */
export function dotted(address: string): number[] {
  return address.split('.').map(Number);
}
