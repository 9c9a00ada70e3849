// node:fs/promises. The engine has no threads, so each call blocks the event loop until it is done.
import * as fs from './fs.ts';

function promised<A extends unknown[], R>(call: (...args: A) => R): (...args: A) => Promise<R> {
  return async (...args) => call(...args);
}

export const readFile = promised(fs.readFileSync);
export const writeFile = promised(fs.writeFileSync);
export const appendFile = promised(fs.appendFileSync);
export const readdir = promised(fs.readdirSync);
export const readlink = promised(fs.readlinkSync);
export const rename = promised(fs.renameSync);
export const mkdir = promised(fs.mkdirSync);
export const rmdir = promised(fs.rmdirSync);
export const rm = promised(fs.rmSync);
export const statfs = promised(fs.statfsSync);
export const stat = promised(fs.statSync);

export async function open(path: fs.Path, flags?: string | number, mode?: number) {
  let fd = fs.openSync(path, flags, mode);
  const close = async () => {
    const closing = fd;
    fd = -1;
    if (closing >= 0) fs.closeSync(closing);
  };
  return {
    fd,
    readFile: async (encoding?: BufferEncoding) => fs.readFileSync(fd, encoding),
    writeFile: async (data: string | Uint8Array, encoding?: BufferEncoding) => fs.writeFileSync(fd, data, encoding),
    read: async (buffer: Uint8Array, ...range: [number?, number?, number?]) => ({
      bytesRead: fs.readSync(fd, buffer, ...range),
      buffer,
    }),
    write: async (buffer: Uint8Array, ...range: number[]) => ({
      bytesWritten: fs.writeSync(fd, buffer, ...range),
      buffer,
    }),
    truncate: async (length = 0) => fs.ftruncateSync(fd, length),
    stat: async () => fs.fstatSync(fd),
    sync: async () => fs.fsyncSync(fd),
    datasync: async () => fs.fdatasyncSync(fd),
    close,
    [Symbol.asyncDispose]: close,
  };
}
