// Asks for the ID of a mount that the kernel never reuses. No file system is accessed.
import { dlopen } from 'node:ffi';

const [STATMOUNT, LISTMOUNT] = [457n, 458n];
const ALL_MOUNTS = 2n ** 64n - 1n;
const STATMOUNT_MNT_BASIC = 2n;
/** The sizes of `struct mnt_id_req` and `struct statmount`, and where the latter has the ID of mountinfo. */
const [REQUEST_BYTES, ANSWER_BYTES, OLD_ID_AT] = [24n, 512, 56];
const MAX_MOUNTS = 16_384;

const { functions: libc } = dlopen(null, {
  syscall: { arguments: ['i64', 'pointer', 'pointer', 'i64', 'i64'], return: 'i64' },
});

/** @param id from mountinfo @returns undefined before Linux 6.8, and if the mount is gone */
export function uniqueMountId(id: number): bigint | undefined {
  const [ids, answer] = [new BigUint64Array(MAX_MOUNTS), Buffer.alloc(ANSWER_BYTES)];
  const count = call(LISTMOUNT, [ALL_MOUNTS, 0n], ids.buffer, MAX_MOUNTS);
  const isWanted = (unique: bigint): boolean =>
    call(STATMOUNT, [unique, STATMOUNT_MNT_BASIC], answer.buffer, ANSWER_BYTES) === 0 &&
    answer.readUInt32LE(OLD_ID_AT) === id;
  return ids.subarray(0, Math.max(0, count)).find(isWanted);
}

function call(number: bigint, fields: readonly bigint[], answer: ArrayBuffer, size: number): number {
  const request = BigUint64Array.of(REQUEST_BYTES, ...fields);
  return Number(libc.syscall(number, new Uint8Array(request.buffer), new Uint8Array(answer), BigInt(size), 0n));
}
