// Entry point of the background lab process. start-room.ts forks it, sends the settings and waits until the lab is up.
// If the parent exits before that, this process stops too.

import { EXIT, messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { closeInherited } from './close-inherited.ts';
import { runLab } from './hold-room.ts';
import type { LabSettings } from './lab-settings.ts';
import type { LabMessage } from './start-room.ts';

const stop = new AbortController();
let up = false;

closeInherited();
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.on(name, () => stop.abort(new PlumpError('PLUMP_STOPPED', `stopped by ${name}`)));
process.on('disconnect', () => {
  if (!up) stop.abort(new PlumpError('PLUMP_STOPPED', 'lab up exited before the lab was ready'));
});
process.once('message', (settings: LabSettings) => void run(settings));

async function run(settings: LabSettings): Promise<void> {
  try {
    await runLab(settings, process.env, stop.signal, {
      notice(text) {
        console.error(`${new Date().toISOString()} ${text}`);
        sendToParent({ notice: text });
      },
      ready(machines) {
        up = true;
        sendToParent({ ready: machines });
      },
    });
  } catch (error) {
    console.error(error);
    const { code, hint } = error instanceof PlumpError ? error : { code: 'PLUMP_LAB', hint: undefined };
    process.exitCode = EXIT.failed;
    sendToParent({ error: { code, message: messageOf(error), ...(hint === undefined ? {} : { hint }) } });
  } finally {
    if (process.connected) process.disconnect?.();
  }
}

/** Sends a message to the parent process if it is still connected. */
function sendToParent(message: LabMessage): void {
  if (process.connected) process.send?.(message);
}
