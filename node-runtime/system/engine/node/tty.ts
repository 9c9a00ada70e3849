// node:tty, and the standard streams of the process. Output is synchronous, so none is lost at exit.
import { EAGAIN } from '../constants.ts';
import { checked, systemError } from '../errors.ts';
import { errno, libc } from '../host.ts';
import { Watcher } from '../loop.ts';
import { Readable, Writable } from './stream.ts';

const TIOCGWINSZ = 0x5413;
const POLLOUT = 4;

export function isatty(fd: number): boolean {
  return libc.isatty(fd) === 1;
}

class StandardOutput extends Writable {
  readonly fd: number;
  readonly isTTY: true | undefined;

  constructor(fd: number) {
    super();
    this.fd = fd;
    this.isTTY = isatty(fd) || undefined;
    if (this.isTTY) process.on('SIGWINCH', () => this.emit('resize'));
  }

  get rows(): number | undefined {
    return this.#size()?.[0];
  }

  get columns(): number | undefined {
    return this.#size()?.[1];
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error) => void): void {
    for (let offset = 0; offset < chunk.length; ) {
      const written = libc.write(this.fd, chunk.subarray(offset), chunk.length - offset);
      if (written >= 0) offset += written;
      else if (errno[0] === EAGAIN) libc.poll(Int32Array.of(this.fd, POLLOUT), 1, -1);
      else return done(systemError('write'));
    }
    done();
  }

  #size(): Uint16Array | undefined {
    const size = new Uint16Array(4);
    return libc.ioctl(this.fd, TIOCGWINSZ, size) === 0 ? size : undefined;
  }
}

/** The descriptor stays blocking, because other processes share it. It is read only after poll(2) has reported data. */
class StandardInput extends Readable {
  readonly isTTY = isatty(0) || undefined;
  readonly #watcher = new Watcher(0);

  constructor() {
    super();
    // A paused input must not keep the process alive.
    this.on('pause', () => void (this.#watcher.isReferenced = false));
    this.on('resume', () => void (this.#watcher.isReferenced = true));
  }

  setRawMode(raw: boolean): this {
    checked(libc.engine_raw_mode(0, Number(raw)), 'setRawMode');
    return this;
  }

  override _read(): void {
    this.#watcher.onReadable(() => {
      const chunk = Buffer.alloc(4096);
      const length = libc.read(0, chunk, chunk.length);
      if (length < 0 && errno[0] === EAGAIN) return;
      this.#watcher.stop();
      if (length < 0) this.destroy(systemError('read'));
      else this.push(length === 0 ? null : chunk.subarray(0, length));
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#watcher.stop();
    done(error);
  }
}

let input: StandardInput | undefined;
const outputs: StandardOutput[] = [];

export function standardInput(): StandardInput {
  return (input ??= new StandardInput());
}

export function standardOutput(fd: 1 | 2): StandardOutput {
  return (outputs[fd] ??= new StandardOutput(fd));
}
