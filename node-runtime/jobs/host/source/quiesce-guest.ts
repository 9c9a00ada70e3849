// The source's `quiet` step: cuts a guest off from its deputy and from the network.
import { connect } from 'node:net';
import { constants } from 'node:os';
import type { QuiesceRecord } from '../../../common/model/job/guest.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { encodeJobFrame } from '../../job/wire/frame.ts';
import { relayClose } from '../../job/linux/relay-control.ts';
import { sendSignal } from '../../../system/linux/process/send-signal.ts';
import type { Guest } from '../guest.ts';
import { insideStopped, isStopped, tasksOf, untilStopped } from '../tasks/guest-tasks.ts';
import { GUEST_HOOKS } from '../hooks.ts';

/** A shim that is traced or out of memory never answers, and waiting for it would also block the abort. */
const CLOSE_TIMEOUT_MS = 10_000;

/** The `quiet` step: closes the job's byte stream and disconnects its network. Only a held job is stopped. */
export async function quiesceGuest(guest: Guest): Promise<QuiesceRecord> {
  if (guest.life.admit('quiet') === 'done') return { stopped: insideStopped(guest) };
  // A frozen shim would not answer, and CRIU cannot dump a frozen cgroup. A held guest is thawed as late as possible.
  if (!guest.restraint.isHeld) guest.restraint.thaw();
  const stopped = tasksOf(guest).flatMap((task) => (isStopped(task) ? [task.hostPid] : []));
  guest.life.quiesce([...stopped, ...GUEST_HOOKS.flatMap((hook) => hook.stoppedTasks?.(guest) ?? [])]);
  guest.closeRelay();
  await relayClose(guest.ref.id);
  guest.restraint.thaw();
  await closeStream(guest.paths.socket, guest.stop.signal);
  if (guest.restraint.isHeld) await stopTasks(guest);
  await guest.disconnect();
  return { stopped: insideStopped(guest) };
}

/** A growing job would use up the memory that its dump needs. The freeze keeps its tasks from seeing each other stop. */
async function stopTasks(guest: Guest): Promise<void> {
  const { cgroup } = guest;
  cgroup.freeze();
  try {
    for (const pid of cgroup.pids()) sendSignal(pid, constants.signals.SIGSTOP);
  } finally {
    cgroup.thaw();
  }
  await untilStopped(guest);
}

/** Asks the shim to close all its connections, and waits until it has. */
function closeStream(socket: string, stop: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const stream = connect(socket);
    const signal = AbortSignal.any([stop, AbortSignal.timeout(CLOSE_TIMEOUT_MS)]);
    const onAbort = () => {
      stream.destroy();
      reject(new PlumpError('PLUMP_TIMEOUT', "the job's PID 1 did not answer the request to close its stream"));
    };
    signal.addEventListener('abort', onAbort, { once: true });
    stream.on('connect', () => stream.write(encodeJobFrame('quiet')));
    stream.on('error', () => resolve());
    stream.on('close', () => resolve());
    stream.resume();
  });
}
