// The agent's call to a user's log gate. See system/native/log-gate-calls.h.
import { connect } from 'node:net';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';

const TIMEOUT_MS = 1000;

/** Makes the gate wait for this deputy again, even if that has missed a timeout. It also succeeds without a gate. */
export function expectDeputy(uid: number, deputyPid: number): Promise<void> {
  const message = Buffer.alloc(8);
  message.writeUInt32LE(deputyPid, 0);
  message.writeUInt32LE(C_CONSTANTS.LOG_GATE_EXPECT, 4);
  return new Promise((resolve) => {
    const socket = connect(C_CONSTANTS.LOG_GATE_SOCKET.replace('%u', `${uid}`));
    const done = (): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve();
    };
    const timer = setTimeout(done, TIMEOUT_MS);
    socket.on('connect', () => socket.end(message));
    socket.on('error', done).on('close', done).resume();
  });
}
