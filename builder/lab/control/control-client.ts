// The client side of the lab's control socket, used by the `plumpos lab` commands.

import { once } from 'node:events';
import net from 'node:net';
import { ERROR_CODES, type ErrorCode, PlumpError } from '#runtime/common/base/errors.ts';
import { Session } from '../session.ts';
import { controlSocket } from './lab-folder.ts';
import type { LabRequest } from './requests.ts';
import { CONTROL, Wire } from './wire.ts';

/**
 * Sends a request to the running lab and returns the result. Aborting `signal` closes the connection.
 * @throws PlumpError PLUMP_NO_LAB if no lab runs, PLUMP_LAB if it stops meanwhile, or the error that the lab returns.
 */
export async function askLab(
  directory: string,
  request: LabRequest,
  signal: AbortSignal,
  notice: (text: string) => void = () => {},
): Promise<unknown> {
  using wire = await connectLab(directory);
  const answer = Promise.withResolvers<unknown>();
  const stop = () => answer.reject(signal.reason as Error);
  wire.onFrame = (type, payload) => {
    if (type === CONTROL.notice) notice(String(JSON.parse(payload.toString())));
    else if (type === CONTROL.result) answer.resolve(JSON.parse(payload.toString()));
    else if (type === CONTROL.error) answer.reject(decodeError(jsonOf(payload)));
  };
  wire.closed.addEventListener('abort', () => answer.reject(labStoppedError()), { once: true });
  signal.addEventListener('abort', stop, { once: true });
  if (signal.aborted) stop();
  wire.sendJson(CONTROL.request, request);
  try {
    return await answer.promise;
  } finally {
    signal.removeEventListener('abort', stop);
  }
}

/**
 * Starts a program or attaches to a console. Destroying the session closes the connection.
 * @throws PlumpError PLUMP_NO_LAB if no lab runs. Other errors reject the session's `exited`.
 */
export async function attachLab(
  directory: string,
  request: LabRequest,
  onStderr: (chunk: Buffer) => void = () => {},
): Promise<Session> {
  const wire = await connectLab(directory);
  const session = new Session((type, payload) => void wire.send(type, payload), onStderr);
  let finished = false;
  const fail = (error: Error) => {
    // After the exit frame the session must not be destroyed, because it may still hold unread output.
    if (!finished) session.lose(error);
    finished = true;
  };
  wire.onFrame = (type, payload) => {
    if (type === CONTROL.error) fail(decodeError(jsonOf(payload)));
    else if (type < CONTROL.request) finished ||= session.receive(type, payload);
  };
  wire.closed.addEventListener('abort', () => fail(labStoppedError()), { once: true });
  session.once('close', () => wire[Symbol.dispose]());
  wire.sendJson(CONTROL.request, request);
  return session;
}

/** Returns whether a lab accepts connections in this directory. */
export async function isLabRunning(directory: string): Promise<boolean> {
  try {
    (await connectLab(directory))[Symbol.dispose]();
    return true;
  } catch {
    return false;
  }
}

async function connectLab(directory: string): Promise<Wire> {
  const socket = net.connect(controlSocket(directory));
  try {
    await once(socket, 'connect');
  } catch (cause) {
    throw new PlumpError('PLUMP_NO_LAB', 'no lab is running', { hint: 'plumpos lab up 2 --head', cause });
  }
  return new Wire(socket);
}

function labStoppedError(): PlumpError {
  return new PlumpError('PLUMP_LAB', 'the lab stopped before the request finished');
}

function jsonOf(payload: Buffer): Record<string, unknown> {
  return JSON.parse(payload.toString()) as Record<string, unknown>;
}

/** Rebuilds an error that the lab process serialised. */
export function decodeError({ code, message, hint }: Readonly<Record<string, unknown>>): PlumpError {
  const known = Object.hasOwn(ERROR_CODES, String(code)) ? (code as ErrorCode) : 'PLUMP_LAB';
  return new PlumpError(known, String(message), typeof hint === 'string' ? { hint } : {});
}
