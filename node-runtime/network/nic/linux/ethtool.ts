// Reads and sets a NIC's Wake-on-LAN mode and TCP segmentation offload, as ethtool(8) does.
import { dlopen, getRawPointer } from 'node:ffi';

const AF_INET = 2;
/** SOCK_DGRAM | SOCK_CLOEXEC */
const DATAGRAM = 2 | 0o2000000;
const SIOCETHTOOL = 0x8946;
const ETHTOOL_GWOL = 5;
const ETHTOOL_SWOL = 6;
const ETHTOOL_GTSO = 0x1e;
const ETHTOOL_STSO = 0x1f;
/** `struct ethtool_value` has the command and then its value. */
const VALUE_OFFSET = 4;
const WAKE_MAGIC = 1 << 5;
/** `struct ethtool_wolinfo` begins with the command, the supported modes and the enabled modes. */
const WOLINFO = { bytes: 20, supported: 4, enabled: 8 } as const;
/** `struct ifreq` has the name, and then a pointer to the command's data. */
const IFREQ = { bytes: 40, data: 16 } as const;

const { functions: libc } = dlopen(null, {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  ioctl: { arguments: ['i32', 'u32', 'pointer'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/** Lets a magic packet, and nothing else, switch this machine on. Returns false if the NIC cannot do that. */
export function armWakeOnLan(nic: string): boolean {
  const supported = ethtool(nic, ETHTOOL_GWOL)?.readUInt32LE(WOLINFO.supported) ?? 0;
  return (supported & WAKE_MAGIC) !== 0 && ethtool(nic, ETHTOOL_SWOL, WAKE_MAGIC) !== undefined;
}

/** Whether the NIC is set to wake this machine at a magic packet. */
export function wakesOnLan(nic: string): boolean {
  return ((ethtool(nic, ETHTOOL_GWOL)?.readUInt32LE(WOLINFO.enabled) ?? 0) & WAKE_MAGIC) !== 0;
}

/** Returns whether the offload is off afterwards. */
export function disableTso(nic: string): boolean {
  ethtool(nic, ETHTOOL_STSO);
  return ethtool(nic, ETHTOOL_GTSO)?.readUInt32LE(VALUE_OFFSET) === 0;
}

/** Returns undefined if the driver refuses the command. */
function ethtool(nic: string, command: number, modes = 0): Buffer | undefined {
  // One allocation outside V8's heap holds both structures, so that the pointer between them stays valid.
  const request = Buffer.from(new ArrayBuffer(IFREQ.bytes + WOLINFO.bytes));
  const info = request.subarray(IFREQ.bytes);
  info.writeUInt32LE(command, 0);
  info.writeUInt32LE(modes, WOLINFO.enabled);
  request.write(nic, 0, IFREQ.data - 1, 'latin1');
  request.writeBigUInt64LE(getRawPointer(request) + BigInt(IFREQ.bytes), IFREQ.data);
  const fd = libc.socket(AF_INET, DATAGRAM, 0);
  if (fd < 0) return undefined;
  const status = libc.ioctl(fd, SIOCETHTOOL, request);
  libc.close(fd);
  return status === 0 ? info : undefined;
}
