// Launches a new job on this host, in the sandbox that its lane has waiting or in a new one.
import { checkLockFilter } from '../linux/lock-filter.ts';
import { existsSync } from 'node:fs';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { borrowsDescriptors, mayRunAway } from '../core/host-rules.ts';
import type { Started } from '../../../common/model/job/guest.ts';
import { connectionsOf, type JobSpec } from '../../../common/model/job/job-spec.ts';
import { findLaunchedInit } from './launched-init.ts';
import type { Guest } from '../guest.ts';
import { buildSandbox, fitsSandbox } from '../lanes/sandbox.ts';
import { writeCpuList } from '../resources/guest-cpus.ts';
import { GUEST_HOOKS } from '../hooks.ts';
import { programRecords } from './start-records.ts';

/** Starts the guest's program in its namespaces. A repeated request returns the result of the first. */
export async function startGuest(guest: Guest, spec: JobSpec, token: string): Promise<Started> {
  const { record, stop } = guest;
  if (token !== record.token) throw refusal(guest, "the token differs from the reservation's");
  if (!guest.atHome && !mayRunAway(spec)) throw refusal(guest, 'it may run only at its home');
  if (!guest.atHome) checkLockFilter(spec);
  if (guest.life.admit('start') === 'done') return firstResult(guest);
  if (record.state === 'starting' && (await mayHaveRun(guest, await findLaunchedInit(guest)))) return {};
  const hasNetwork = record.state === 'reserved' && record.spec !== undefined;
  if (record.spec !== undefined && networkOf(record.spec) !== networkOf(spec))
    throw refusal(guest, 'its lane has another network');
  guest.life.beginStart(spec);
  // The waiting sandbox may have been killed, or a change at home may have removed one of its mounts.
  const inWaiting = fitsSandbox(guest) ? await launch(guest) : undefined;
  if (typeof inWaiting === 'object') return inWaiting;
  stop.signal.throwIfAborted();
  await buildSandbox(guest, { hasNetwork });
  const inNew = await launch(guest);
  if (typeof inNew === 'object') return inNew;
  throw new PlumpError('PLUMP_REFUSED', `the job cannot be started: ${inNew.slice(0, 500) || 'no answer'}`);
}

/** A guest has no result if it was restored here, or was killed before its launch. */
function firstResult(guest: Guest): Started {
  const { started, state } = guest.record;
  if (started === undefined && state === 'over') throw refusal(guest, 'it has ended');
  return started ?? {};
}

function refusal({ ref }: Guest, reason: string): PlumpError {
  return new PlumpError('PLUMP_REFUSED', `cannot start job ${ref.id}: ${reason}`);
}

function networkOf({ network, ownResolver }: JobSpec): string {
  return network === 'host' ? network : `${network.address} ${ownResolver === true}`;
}

/** Returns the runner's answer if the program has not been tried. */
async function launch(guest: Guest): Promise<Started | string> {
  const { spec } = guest;
  if (guest.sandboxShape !== undefined) {
    writeCpuList(guest);
    guest.cgroup.make(guest.limits);
  }
  guest.openRelay();
  const records = programRecords(guest);
  for (const hook of GUEST_HOOKS) records.push(...((await hook.beforeLaunch?.(guest)) ?? []));
  const answer = await guest.runner.launch(records);
  const [outcome, number, ...text] = answer.split(' ');
  // A launch goes on if only the runner was killed.
  const pid = outcome === 'started' ? Number(number) : answer === '' ? await findLaunchedInit(guest) : undefined;
  if (await mayHaveRun(guest, pid)) {
    // Root's jobs have the capabilities to reconfigure their network.
    const isOrdinary = spec.user.uid !== 0 && !borrowsDescriptors(spec) && connectionsOf(spec).length === 0;
    guest.mayLeaveLane = outcome === 'started' && isOrdinary;
    return {};
  }
  if (outcome !== 'exec') return outcome === 'started' ? 'its sandbox was killed' : answer;
  const started = { exec: Number(number), text: text.join(' ') };
  await guest.clear();
  guest.life.failExec(started);
  return started;
}

/**
 * The shim creates its socket just before it starts the program, and removes it if that fails. With the socket the
 * guest counts as running even if nothing is left of it, because home would otherwise start the job a second time.
 * @param pid the host PID of the job's PID 1, if it is known to have finished its launch
 */
async function mayHaveRun(guest: Guest, pid: number | undefined): Promise<boolean> {
  const { paths, context, ref } = guest;
  const warn = (text: string, error: unknown) => context.log.warn(text, { job: ref.id, error: messageOf(error) });
  // A task with a pending SIGKILL starts nothing, even if it cannot exit yet.
  if (pid === undefined) await guest.killTasks().catch((error: unknown) => warn('cannot end a launch yet', error));
  if (!existsSync(paths.socket)) return false;
  try {
    guest.life.started(pid);
  } catch (error) {
    warn('cannot save the record of a running guest yet', error);
  }
  return true;
}
