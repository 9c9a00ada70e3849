// File operations that leave either the old or the new state after a power cut.
import { dlopen } from 'node:ffi';
import { closeSync, existsSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const AT_FDCWD = -100;
const RENAME_EXCHANGE = 2;

const { functions: libc } = dlopen(null, {
  renameat2: { arguments: ['i32', 'string', 'i32', 'string', 'u32'], return: 'i32' },
});

/** Replaces a file atomically, and returns once the new content is on the disk. */
export function writeDurably(file: string, text: string, mode: number): void {
  const temporary = `${file}.new`;
  try {
    writeFileSync(temporary, text, { mode });
    flush(temporary);
    renameSync(temporary, file);
  } finally {
    rmSync(temporary, { force: true });
  }
  flush(path.dirname(file));
}

/**
 * Moves the directory `source` to `target`. The previous target ends up in the parent of `source`, for the caller to
 * delete. The exchange is atomic where the file system has RENAME_EXCHANGE; elsewhere `target` is briefly missing.
 */
export function swapIn(source: string, target: string): void {
  if (libc.renameat2(AT_FDCWD, source, AT_FDCWD, target, RENAME_EXCHANGE) !== 0) {
    if (existsSync(target)) setAside(target, `${source}.old`);
    renameSync(source, target);
  }
  flush(path.dirname(target));
}

function setAside(directory: string, to: string): void {
  try {
    renameSync(directory, to);
  } catch (error) {
    // overlayfs cannot rename a directory of a lower layer.
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    rmSync(directory, { recursive: true });
  }
}

/** Writes a file's content, or a directory's entries, to the disk. */
export function flush(file: string): void {
  const fd = openSync(file, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
