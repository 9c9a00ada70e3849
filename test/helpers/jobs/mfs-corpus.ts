// Valid answers of a member to the calls that test/fixtures/fuzz/mfs/pending-calls.c makes.
import { constants } from 'node:os';
import { type Field, frame } from './homefs-corpus.ts';

const { EACCES, EAGAIN, ENOENT, ENOSYS } = constants.errno;
const [FRAME_REPLY, FRAME_INVALIDATE] = [2, 3];
/** The target numbers the calls from here on. */
const FIRST_ID = (1n << 62n) + 1n;

/** A fuse_attr. */
const attributes = (mode: number, inode = 1n): Field[] => [inode, 3n, 1n, 0n, 0n, 0n, 0, 0, 0, mode, 1, 0, 0, 0, 0, 0];
const [FILE, DIRECTORY, LINK] = [attributes(0o100644), attributes(0o40755), attributes(0o120777)];

/** The result of each call, in the order of the calls. */
const RESULTS: Readonly<Record<string, readonly Field[]>> = {
  lookUpDirectory: DIRECTORY,
  lookUpFile: FILE,
  lookUpNew: FILE,
  getattr: FILE,
  setattr: DIRECTORY,
  open: FILE,
  opendir: DIRECTORY,
  create: attributes(0o100644, 2n),
  mkdir: DIRECTORY,
  symlink: LINK,
  link: FILE,
  readlink: ['target'],
  access: [],
  statfs: Array.from({ length: 10 }, () => 1n),
  rename: [],
  rename2: [],
  unlink: [],
  rmdir: [],
  read: ['abc'],
  write: [3, 0],
  readdir: [1n, 1n, 7, 8, 'a-file.'],
  fsync: [],
  fsyncdir: [],
  getlk: [0n, 9n, 1, 0],
  setlk: [],
  setlkw: [],
  interrupt: [],
  flush: [],
  abortedLookUp: FILE,
  abortedOpen: FILE,
  abortedCreate: FILE,
};

/** The client ignores the length in the fuse_out_header. */
const reply = (id: bigint, errno: number, result: readonly Field[] = []): Buffer =>
  frame(FRAME_REPLY, 0, -errno, id, ...result);
const idOf = (index: number): bigint => FIRST_ID + BigInt(index);

const [ACCEPT, REFUSE, RECONNECT] = [reply(0n, 0), reply(0n, EACCES), reply(0n, EAGAIN)];
const successes = Object.values(RESULTS).map((result, index) => reply(idOf(index), 0, result));
const failures = (errno: number): Buffer[] => successes.map((_, index) => reply(idOf(index), errno));
/** The two handles are opened again on each connection, before the waiting calls are sent. */
const reopened = [FILE, DIRECTORY].map((result, index) => reply(idOf(successes.length + index), 0, result));

export const MFS_ANSWERS: readonly Buffer[] = [
  [ACCEPT, ...reopened, ...successes],
  [ACCEPT, ...successes.toReversed()],
  [ACCEPT, ...successes.slice(0, 8), RECONNECT, ACCEPT, ...successes.slice(8)],
  [REFUSE, frame(FRAME_INVALIDATE, 40, 2, 0n, 65n, 0n, 0n), ACCEPT],
  ...[ENOENT, EACCES, ENOSYS].map((errno) => [ACCEPT, ...failures(errno)]),
  ...successes.map((success) => [ACCEPT, success]),
].map((frames) => Buffer.concat(frames));
