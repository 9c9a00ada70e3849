// The agent's call to a user's log gate. See system/native/log-gate-calls.h.
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { notifySocket } from '../../../system/linux/net/notify-socket.ts';

const TIMEOUT_MS = 1000;

/** Makes the gate wait for this deputy again, even if it has timed out before. It also succeeds without a gate. */
export function expectDeputy(uid: number, deputyPid: number): Promise<void> {
  const message = Buffer.alloc(8);
  message.writeUInt32LE(deputyPid, 0);
  message.writeUInt32LE(C_CONSTANTS.LOG_GATE_EXPECT, 4);
  return notifySocket(C_CONSTANTS.LOG_GATE_SOCKET.replace('%u', `${uid}`), message, TIMEOUT_MS);
}
