// Delivers signals to the event loop through a pipe.
import { CLOEXEC_NONBLOCK } from './constants.ts';
import { checked } from './errors.ts';
import { libc } from './host.ts';
import { Watcher } from './loop.ts';

const handlers = new Map<number, () => void>();
let pipe: { readonly watcher: Watcher; readonly writeFd: number } | undefined;

function openPipe(): NonNullable<typeof pipe> {
  const fds = new Int32Array(2);
  checked(libc.pipe2(fds, CLOEXEC_NONBLOCK), 'pipe');
  const watcher = new Watcher(fds[0] as number);
  const numbers = new Uint8Array(64);
  watcher.isReferenced = false;
  watcher.onReadable(() => {
    const count = libc.read(watcher.fd, numbers, numbers.length);
    for (let index = 0; index < count; index++) handlers.get(numbers[index] as number)?.();
  });
  return { watcher, writeFd: fds[1] as number };
}

/** Sets the handler of a signal. Without one, the signal has its default action again. */
export function handleSignal(signal: number, handler: (() => void) | undefined): void {
  pipe ??= openPipe();
  checked(libc.engine_catch(signal, handler ? pipe.writeFd : -1), 'sigaction');
  if (handler) handlers.set(signal, handler);
  else handlers.delete(signal);
}

/** Whether waiting for a signal keeps the process alive. It does while there are child processes. */
export function awaitSignals(keepAlive: boolean): void {
  if (pipe) pipe.watcher.isReferenced = keepAlive;
}
