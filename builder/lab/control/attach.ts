// Connects a client of the lab process to a program in a VM or to a VM's serial console.

import { once } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { FRAME } from '../frames.ts';
import type { Session } from '../session.ts';
import type { Pc } from '../types.ts';
import type { Wire } from './wire.ts';

const SIGHUP = 1;
const SIGKILL = 9;
const GRACE_MS = 1000;

/**
 * Forwards a program's input and output until it exits. If the client disconnects, the program gets SIGHUP and then
 * SIGKILL.
 * @throws PlumpError PLUMP_TIMEOUT if the program runs longer than `seconds` (0 means no limit).
 */
export async function attachProgram(session: Session, wire: Wire, seconds: number): Promise<void> {
  const timeoutError = new PlumpError('PLUMP_TIMEOUT', `the program did not end within ${seconds} s, and was killed`);
  const kill = (reason: Error) => {
    session.signal(SIGKILL);
    session.lose(reason);
  };
  const timer = seconds > 0 ? setTimeout(() => kill(timeoutError), seconds * 1000) : undefined;
  const hangUp = () => {
    session.signal(SIGHUP);
    void wait(GRACE_MS).then(() => kill(timeoutError));
  };
  wire.closed.addEventListener('abort', hangUp, { once: true });
  wire.onFrame = (type, payload) => fromClient(session, wire, type, payload);
  session.on('data', (chunk: Buffer) => {
    if (wire.send(FRAME.stdout, chunk)) return;
    session.pause();
    void wire.drained().then(() => session.resume());
  });
  try {
    const status = await session.exited;
    if (!session.readableEnded) await once(session, 'end');
    wire.send(FRAME.exit, int32(status));
  } finally {
    clearTimeout(timer);
    wire.closed.removeEventListener('abort', hangUp);
  }
}

/** Forwards the serial console, starting with its last lines, until the client disconnects or the VM exits. */
export async function attachConsole(vm: Pc, wire: Wire): Promise<void> {
  for (const line of vm.console.lines) wire.send(FRAME.stdout, Buffer.from(`${line}\r\n`));
  using _ = vm.console.onBytes((chunk) => void wire.send(FRAME.stdout, chunk));
  const finished = Promise.withResolvers<void>();
  wire.closed.addEventListener('abort', () => finished.resolve(), { once: true });
  void vm.exited.then(() => finished.resolve());
  wire.onFrame = (type, payload) => {
    if (type === FRAME.stdinEof) finished.resolve();
    if (type !== FRAME.stdin) return;
    vm.console.write(payload);
    wire.send(FRAME.taken, int32(payload.length));
  };
  await finished.promise;
  wire.send(FRAME.exit, int32(0));
}

function fromClient(session: Session, wire: Wire, type: number, payload: Buffer): void {
  if (type === FRAME.stdin) session.write(payload, () => void wire.send(FRAME.taken, int32(payload.length)));
  else if (type === FRAME.stdinEof) session.end();
  else if (type === FRAME.signal && payload.length === 1) session.signal(payload.readUInt8());
  else if (type === FRAME.windowSize && payload.length === 4)
    session.resize(payload.readUInt16LE(0), payload.readUInt16LE(2));
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32LE(value);
  return bytes;
}
