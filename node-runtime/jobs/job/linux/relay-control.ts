// The client of the relay's control socket.
import { PATHS } from '../../../common/model/paths.ts';
import { notifySocket } from '../../../system/linux/net/notify-socket.ts';

const TIMEOUT_MS = 5000;

/** Tells this member's relay to close all connections of a job. It also succeeds if no relay is running. */
export function relayClose(id: string): Promise<void> {
  return notifySocket(`${PATHS.run}/relay.ctl`, `close ${id}\n`, TIMEOUT_MS);
}
