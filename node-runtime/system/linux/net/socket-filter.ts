// Attaches classic BPF filters to sockets.
import { dlopen } from 'node:ffi';
import { POINTER_BYTES, writePointer } from '../pointers.ts';

const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
const SO_DETACH_FILTER = 27;
const INSTRUCTION_BYTES = 8;

const { functions: libc } = dlopen(null, {
  setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
});

/** One instruction of classic BPF (linux/filter.h): code, jump when true, jump when false, operand. */
export type Instruction = readonly [code: number, jt: number, jf: number, k: number];

/** `ret #0`, which drops every packet. */
const DROP_ALL: readonly Instruction[] = [[0x06, 0, 0, 0]];

/**
 * Makes the kernel drop the packets that the filter rejects. They then cost this process nothing, whereas reading and
 * discarding a packet costs as much as using it. A closed socket is no error.
 */
export function filterSocket(fd: number, filter: readonly Instruction[]): void {
  const code = Buffer.alloc(INSTRUCTION_BYTES * filter.length);
  for (const [i, [op, jt, jf, k]] of filter.entries()) {
    code.writeUInt16LE(op, INSTRUCTION_BYTES * i);
    code.writeUInt8(jt, INSTRUCTION_BYTES * i + 2);
    code.writeUInt8(jf, INSTRUCTION_BYTES * i + 3);
    code.writeUInt32LE(k, INSTRUCTION_BYTES * i + 4);
  }
  // struct sock_fprog: the instruction count (16 bits, padded), then a pointer to the instructions.
  const program = Buffer.alloc(2 * POINTER_BYTES);
  program.writeUInt16LE(filter.length, 0);
  writePointer(program, POINTER_BYTES, code);
  libc.setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, program, program.length);
}

/** Drops every packet that arrives at the socket, or removes the filter. */
export function muteSocket(fd: number, muted: boolean): void {
  if (muted) filterSocket(fd, DROP_ALL);
  else libc.setsockopt(fd, SOL_SOCKET, SO_DETACH_FILTER, Buffer.alloc(16), 16);
}
