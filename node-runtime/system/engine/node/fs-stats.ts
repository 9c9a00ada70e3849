// The objects of node:fs that describe files.

const S_IFMT = 0o170000;

class FileType {
  readonly mode: number;

  constructor(mode: number) {
    this.mode = mode;
  }

  isFIFO(): boolean {
    return (this.mode & S_IFMT) === 0o010000;
  }

  isCharacterDevice(): boolean {
    return (this.mode & S_IFMT) === 0o020000;
  }

  isDirectory(): boolean {
    return (this.mode & S_IFMT) === 0o040000;
  }

  isBlockDevice(): boolean {
    return (this.mode & S_IFMT) === 0o060000;
  }

  isFile(): boolean {
    return (this.mode & S_IFMT) === 0o100000;
  }

  isSymbolicLink(): boolean {
    return (this.mode & S_IFMT) === 0o120000;
  }

  isSocket(): boolean {
    return (this.mode & S_IFMT) === 0o140000;
  }
}

export class Stats extends FileType {
  /** @param fields as engine_stat of native/system.c stores them */
  constructor(fields: Float64Array) {
    const [dev, ino, mode = 0, nlink, uid, gid, rdev, size, blocks, atimeMs, mtimeMs, ctimeMs] = fields;
    super(mode);
    Object.assign(this, { dev, ino, nlink, uid, gid, rdev, size, blocks, atimeMs, mtimeMs, ctimeMs });
  }
}

export class Dirent extends FileType {
  readonly name: string;
  readonly parentPath: string;

  constructor(parentPath: string, name: string, mode: number) {
    super(mode);
    this.name = name;
    this.parentPath = parentPath;
  }
}
