// Sends one message to a local server that closes the connection once it has acted on it.
import { connect } from 'node:net';

/** Resolves when the server has closed the connection. It also resolves if no server listens, and after the timeout. */
export function notifySocket(path: string, message: string | Buffer, timeoutMs: number): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect(path);
    const done = (): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve();
    };
    const timer = setTimeout(done, timeoutMs);
    socket.on('connect', () => socket.end(message));
    socket.on('error', done).on('close', done).resume();
  });
}
