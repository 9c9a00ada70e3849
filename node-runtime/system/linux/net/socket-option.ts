// Reads the integer options of a socket.
import { dlopen } from 'node:ffi';

export const SOL_SOCKET = 1;
export const SO = { type: 3, passCredentials: 16, protocol: 38, domain: 39, memory: 55, device: 62 } as const;
export const AF_UNIX = 1;
export const [SOCK_STREAM, SOCK_SEQPACKET] = [1, 5];

const { functions: libc } = dlopen(null, {
  getsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'pointer'], return: 'i32' },
});

/** Returns 0 if the option is empty or unknown. For a text option, any other value means that it is set. */
export function socketOption(socket: number, level: number, name: number): number {
  const value = new Int32Array(1);
  libc.getsockopt(socket, level, name, value, Int32Array.of(value.byteLength));
  return value[0] ?? 0;
}

/** The memory that a socket's filters, multicast groups and keys take, which is the seventh number of SO_MEMINFO. */
export function optionMemoryOf(socket: number): number {
  const values = new Int32Array(7);
  libc.getsockopt(socket, SOL_SOCKET, SO.memory, values, Int32Array.of(values.byteLength));
  return values.at(-1) ?? 0;
}
