// The client of the relay's control socket.
import { connect } from 'node:net';
import { PATHS } from '../../../common/model/paths.ts';

const TIMEOUT_MS = 5000;

/** Tells this member's relay to close all connections of a job. It also succeeds if no relay is running. */
export function relayClose(id: string): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect(`${PATHS.run}/relay.ctl`);
    const done = () => {
      clearTimeout(timer);
      socket.destroy();
      resolve();
    };
    const timer = setTimeout(done, TIMEOUT_MS);
    socket.on('connect', () => socket.write(`close ${id}\n`));
    socket.on('data', done).on('error', done).on('close', done);
  });
}
