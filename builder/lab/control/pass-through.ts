// Connects a session in a lab machine to this process's standard input and output.

import { once } from 'node:events';
import type { Session } from '../session.ts';

const SIGINT = 2;
const STOPPED = 130;
const INTERRUPT_GRACE_MS = 5000;

export interface PassOptions {
  /** Put stdin into raw mode if it is a terminal, so that every key is forwarded. */
  readonly raw: boolean;
  /** Typing this byte ends the session. */
  readonly escape?: number;
  /** Aborts on Ctrl-C when the terminal is not raw. The program then gets SIGINT and a few seconds to exit. */
  readonly signal: AbortSignal;
}

/** Forwards input and output until the session ends, and returns its exit status. */
export async function passThrough(session: Session, { raw, escape, signal }: PassOptions): Promise<number> {
  const { stdin, stdout } = process;
  using stack = new DisposableStack();
  const ended = Promise.withResolvers<number>();
  const interrupt = () => {
    session.signal(SIGINT);
    setTimeout(() => ended.resolve(STOPPED), INTERRUPT_GRACE_MS).unref();
  };
  signal.addEventListener('abort', interrupt, { once: true });
  stack.defer(() => signal.removeEventListener('abort', interrupt));
  if (raw) stack.use(rawTerminal(session));
  const onInput = (chunk: Buffer) => {
    if (escape !== undefined && chunk.includes(escape)) ended.resolve(0);
  };
  if (escape !== undefined && stdin.isTTY) stdin.on('data', onInput);
  stdin.pipe(session);
  session.pipe(stdout);
  stack.defer(() => {
    stdin.unpipe(session);
    stdin.off('data', onInput);
    stdin.pause();
  });
  void endOf(session).then(ended.resolve, ended.reject);
  try {
    return await ended.promise;
  } finally {
    session.destroy();
  }
}

async function endOf(session: Session): Promise<number> {
  const status = await session.exited;
  // The program's last output may still be buffered in the stream.
  if (!session.readableEnded) await once(session, 'end');
  return status;
}

/** Puts the terminal into raw mode and forwards its size. */
function rawTerminal(session: Session): Disposable {
  const { stdin, stdout } = process;
  const resize = () => stdout.isTTY && session.resize(stdout.rows, stdout.columns);
  if (stdin.isTTY) stdin.setRawMode(true);
  resize();
  stdout.on('resize', resize);
  return {
    [Symbol.dispose]() {
      stdout.off('resize', resize);
      if (stdin.isTTY) stdin.setRawMode(false);
    },
  };
}
