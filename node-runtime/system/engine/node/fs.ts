// node:fs: the synchronous functions.
import type { Readable } from 'node:stream';
import { EEXIST, ENOENT, ENOTDIR, O_CLOEXEC, OPEN_FLAGS } from '../constants.ts';
import { codedError, fileError } from '../errors.ts';
import { type CFunction, errno, libc } from '../host.ts';
import { nextTick } from '../loop.ts';
import { Buffer, bytesOf } from './buffer.ts';
import { Dirent, Stats } from './fs-stats.ts';

export { watch } from './fs-watch.ts';

export type Path = string | Uint8Array;
type Encoding = BufferEncoding | 'buffer' | null;
interface Options {
  readonly encoding?: Encoding;
  readonly flag?: string | number;
  readonly mode?: number;
  readonly flush?: boolean;
  readonly recursive?: boolean;
  readonly force?: boolean;
  readonly withFileTypes?: boolean;
  readonly throwIfNoEntry?: boolean;
}

const { O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY } = OPEN_FLAGS;
const ASCII = /^[ -~]*$/;
const [AT_FDCWD, AT_SYMLINK_NOFOLLOW, AT_EMPTY_PATH] = [-100, 0x100, 0x1000];

export const constants = { ...OPEN_FLAGS, F_OK: 0, X_OK: 1, W_OK: 2, R_OK: 4 };

/** One buffer serves all calls, because allocating it would cost more than reading most files of /proc. */
const scratch = new Uint8Array(16_384);
const statFields = new Float64Array(12);

const optionsOf = (given: Encoding | Options | undefined): Options =>
  typeof given === 'string' ? { encoding: given } : (given ?? {});
const cPath = (path: Path) => (typeof path === 'string' ? path : Buffer.concat([path, new Uint8Array(1)]));
const copyOf = (bytes: Uint8Array) => Buffer.from(bytes.slice().buffer);
const decoded = (bytes: Buffer, encoding: Encoding | undefined) =>
  !encoding || encoding === 'buffer' ? bytes : bytes.toString(encoding);

function check(result: number, syscall: string, path?: Path): number {
  if (result < 0) throw fileError(syscall, path);
  return result;
}

function openFlags(flags: string | number): number {
  if (typeof flags === 'number') return flags;
  const access = flags.includes('+') ? O_RDWR : flags.includes('r') ? 0 : O_WRONLY;
  const creation = flags.includes('w') ? O_CREAT | O_TRUNC : flags.includes('a') ? O_CREAT | O_APPEND : 0;
  return access | creation | (flags.includes('x') ? O_EXCL : 0);
}

export function openSync(path: Path, flags: string | number = 'r', mode = 0o666): number {
  return check(libc.open(cPath(path), openFlags(flags) | O_CLOEXEC, mode), 'open', path);
}

function onDescriptor(syscall: string, call: CFunction) {
  return (fd: number, ...args: number[]): void => void check(call(fd, ...args), syscall);
}

function onPath(syscall: string, call: CFunction) {
  return (path: Path, ...args: number[]): void => void check(call(cPath(path), ...args), syscall, path);
}

function onTwoPaths(syscall: string, call: CFunction) {
  return (from: Path, to: Path): void => void check(call(cPath(from), cPath(to)), syscall, `${from}' -> '${to}`);
}

export const closeSync = onDescriptor('close', libc.close);
export const fsyncSync = onDescriptor('fsync', libc.fsync);
export const fdatasyncSync = onDescriptor('fdatasync', libc.fdatasync);
export const ftruncateSync = onDescriptor('ftruncate', libc.ftruncate);
export const fchmodSync = onDescriptor('fchmod', libc.fchmod);
export const fchownSync = onDescriptor('fchown', libc.fchown);
export const accessSync = onPath('access', libc.access);
export const chmodSync = onPath('chmod', libc.chmod);
export const chownSync = onPath('chown', libc.chown);
export const rmdirSync = onPath('rmdir', libc.rmdir);
export const unlinkSync = onPath('unlink', libc.unlink);
export const renameSync = onTwoPaths('rename', libc.rename);
export const linkSync = onTwoPaths('link', libc.link);
export const symlinkSync = onTwoPaths('symlink', libc.symlink);

export function close(fd: number, done: (error: Error | null) => void = () => {}): void {
  nextTick(done, libc.close(fd) === 0 ? null : fileError('close'));
}

export function existsSync(path: Path): boolean {
  return !(typeof path === 'string' && path.includes('\0')) && libc.access(cPath(path), 0) === 0;
}

type Position = number | bigint | null;

/** The part of a buffer that a call may use. C would not notice a range that exceeds the buffer. */
function part(data: ArrayBufferView, offset = 0, length = data.byteLength - offset): Uint8Array {
  if (!(offset >= 0 && length >= 0 && offset + length <= data.byteLength))
    throw codedError('ERR_OUT_OF_RANGE', `${length} bytes at ${offset} exceed a buffer of ${data.byteLength} bytes`);
  return new Uint8Array(data.buffer, data.byteOffset + offset, length);
}

export function readSync(
  fd: number,
  into: ArrayBufferView,
  offset?: number | { offset?: number; length?: number; position?: Position },
  length?: number,
  position?: Position,
): number {
  if (typeof offset === 'object') return readSync(fd, into, offset.offset, offset.length, offset.position);
  const bytes = part(into, offset, length);
  return check(((position ?? -1) < 0 ? libc.read : libc.pread)(fd, bytes, bytes.length, position), 'read');
}

/** Takes (fd, text, position, encoding) or (fd, bytes, offset, length, position). */
export function writeSync(fd: number, data: string | ArrayBufferView, ...rest: unknown[]): number {
  const isText = typeof data === 'string';
  const bytes = isText ? bytesOf(data, rest[1] as BufferEncoding) : part(data, rest[0] as number, rest[1] as number);
  const position = rest[isText ? 0 : 2] as Position | undefined;
  return check(((position ?? -1) < 0 ? libc.write : libc.pwrite)(fd, bytes, bytes.length, position), 'write');
}

function withFile<T>(file: Path | number, flags: string | number, mode: number | undefined, use: (fd: number) => T): T {
  if (typeof file === 'number') return use(file);
  const fd = openSync(file, flags, mode);
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}

export function readFileSync(file: Path | number, options?: Encoding | Options): string | Buffer {
  const { encoding, flag = 'r' } = optionsOf(options);
  const chunks: Buffer[] = [];
  withFile(file, flag, undefined, (fd) => {
    for (let length; (length = check(libc.read(fd, scratch, scratch.length), 'read')) > 0; )
      chunks.push(copyOf(scratch.subarray(0, length)));
  });
  return decoded(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks), encoding);
}

/** Reads a whole file. The streams are loaded on first use, because most programs that use this module need none. */
export function createReadStream(path: Path, { fd = openSync(path) }: { readonly fd?: number } = {}): Readable {
  return new (require('./stream.ts') as typeof import('./stream.ts')).Readable({
    read() {
      const length = libc.read(fd, scratch, scratch.length);
      if (length < 0) this.destroy(fileError('read'));
      else this.push(length === 0 ? null : copyOf(scratch.subarray(0, length)));
    },
    destroy: (error, done) => close(fd, () => done(error)),
  });
}

export function writeFileSync(file: Path | number, data: string | ArrayBufferView, options?: Encoding | Options): void {
  const { encoding, flag = 'w', mode, flush } = optionsOf(options);
  const bytes = bytesOf(data, encoding as BufferEncoding);
  withFile(file, flag, mode, (fd) => {
    for (let offset = 0; offset < bytes.length; ) offset += writeSync(fd, bytes, offset);
    if (flush) fsyncSync(fd);
  });
}

export function appendFileSync(file: Path | number, data: string | Uint8Array, options?: Encoding | Options): void {
  writeFileSync(file, data, { flag: 'a', ...optionsOf(options) });
}

function statWith(syscall: string, flags: number) {
  return (path: Path, { throwIfNoEntry = true }: Options = {}): Stats | undefined => {
    if (libc.engine_stat(AT_FDCWD, cPath(path), flags, statFields) === 0) return new Stats(statFields);
    if (!throwIfNoEntry && (errno[0] === ENOENT || errno[0] === ENOTDIR)) return undefined;
    throw fileError(syscall, path);
  };
}

export const statSync = statWith('stat', 0);
export const lstatSync = statWith('lstat', AT_SYMLINK_NOFOLLOW);

export function fstatSync(fd: number): Stats {
  check(libc.engine_stat(fd, '', AT_EMPTY_PATH, statFields), 'fstat');
  return new Stats(statFields);
}

export function statfsSync(path: Path): Record<string, number | undefined> {
  check(libc.engine_statfs(cPath(path), statFields), 'statfs', path);
  const [type, bsize, blocks, bfree, bavail, files, ffree] = statFields;
  return { type, bsize, blocks, bfree, bavail, files, ffree };
}

export function readlinkSync(path: Path, options?: Encoding | Options): string | Buffer {
  const length = check(libc.readlink(cPath(path), scratch, scratch.length), 'readlink', path);
  return decoded(copyOf(scratch.subarray(0, length)), optionsOf(options).encoding ?? 'utf8');
}

export function realpathSync(path: Path, options?: Encoding | Options): string | Buffer {
  if (libc.realpath(cPath(path), scratch) === 0) throw fileError('realpath', path);
  return decoded(copyOf(scratch.subarray(0, scratch.indexOf(0))), optionsOf(options).encoding ?? 'utf8');
}

/** Returns each name as latin1, which keeps its bytes, with the file type in the form of a mode. */
function directoryEntries(path: Path): [name: string, mode: number][] {
  const entries: [string, number][] = [];
  withFile(path, O_DIRECTORY, undefined, (fd) => {
    for (let length; (length = check(libc.getdents(fd, scratch, scratch.length), 'scandir', path)) > 0; ) {
      const text = Buffer.from(scratch.buffer, 0, length).toString('latin1');
      // A struct linux_dirent64 has its length at offset 16, its type at 18 and its name at 19.
      for (let at = 0; at < length; at += text.charCodeAt(at + 16) | (text.charCodeAt(at + 17) << 8)) {
        const name = text.slice(at + 19, text.indexOf('\0', at + 19));
        if (name !== '.' && name !== '..') entries.push([name, text.charCodeAt(at + 18) << 12]);
      }
    }
  });
  return entries.sort((a, b) => (a[0] < b[0] ? -1 : 1));
}

function childOf(directory: Path, latin1Name: string): Buffer {
  return Buffer.concat([bytesOf(directory), Buffer.from(`/${latin1Name}`, 'latin1')]);
}

export function readdirSync(path: Path, options?: Encoding | Options): (string | Buffer | Dirent)[] {
  const { encoding = 'utf8', withFileTypes } = optionsOf(options);
  return directoryEntries(path).map(([bytes, mode]) => {
    // The agent lists directories of /proc every second, and their names need no conversion.
    const name = encoding === 'utf8' && ASCII.test(bytes) ? bytes : decoded(Buffer.from(bytes, 'latin1'), encoding);
    if (!withFileTypes) return name;
    // Some file systems do not report the type.
    return new Dirent(String(path), name as string, mode || (lstatSync(childOf(path, bytes)) as Stats).mode);
  });
}

export function mkdirSync(path: Path, options: number | Options = {}): void {
  const { mode = 0o777, recursive = false } = typeof options === 'number' ? { mode: options } : options;
  if (libc.mkdir(cPath(path), mode) === 0) return;
  const number = errno[0];
  if (recursive && number === EEXIST && statSync(path, { throwIfNoEntry: false })?.isDirectory()) return;
  const parent = Buffer.from(bytesOf(path))
    .toString('latin1')
    .replace(/\/*[^/]+\/*$/, '');
  if (!recursive || number !== ENOENT || parent === '') throw fileError('mkdir', path, number);
  mkdirSync(Buffer.from(parent, 'latin1'), options);
  if (libc.mkdir(cPath(path), mode) !== 0 && errno[0] !== EEXIST) throw fileError('mkdir', path);
}

export function rmSync(path: Path, { recursive = false, force = false }: Options = {}): void {
  const stats = lstatSync(path, { throwIfNoEntry: !force });
  if (stats === undefined) return;
  if (!stats.isDirectory()) return unlinkSync(path);
  if (!recursive) throw codedError('ERR_FS_EISDIR', `Path is a directory: ${path}`);
  // The files of a cgroup cannot be deleted, but its directory can.
  if (libc.rmdir(cPath(path)) === 0) return;
  for (const [name] of directoryEntries(path)) rmSync(childOf(path, name), { recursive, force: true });
  rmdirSync(path);
}
