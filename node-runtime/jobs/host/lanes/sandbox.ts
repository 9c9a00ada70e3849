// Creates a guest's sandbox, either for a job that has arrived or ahead of time for the next job of a lane.
import { mkdirSync, rmSync } from 'node:fs';
import { settleBoth } from '../../../common/base/settle-both.ts';
import { routeConnections } from '../../job/linux/connection-routes.ts';
import { identityOf } from '../../job/linux/mount-identity.ts';
import type { HomeMount } from '../../../common/model/job/job-spec.ts';
import { type MountEntry, mountsAtLastChange, withoutJobMounts } from '../../../system/linux/files/mount-table.ts';
import { borrowsDescriptors } from '../core/host-rules.ts';
import type { Guest } from '../guest.ts';
import { makeGuestDev, removeMounts } from '../linux/guest-dev.ts';
import { writeTexts } from '../linux/guest-texts.ts';
import { writeCpuList } from '../resources/guest-cpus.ts';
import { SANDBOX_FIELDS, sandboxRecords } from '../start/start-records.ts';

/** The parent cgroup has the priority of its best guest, and a waiting sandbox must not raise it. */
const WAITING_LIMITS = { nice: 19 } as const;

const mountTexts = new WeakMap<readonly MountEntry[], string>();

/** Sets up what the guest's job needs. If the lane does not fit the job, only its network is kept. */
export async function buildSandbox(guest: Guest, { hasNetwork }: { readonly hasNetwork: boolean }): Promise<void> {
  await dropSandbox(guest);
  // The file client waits for home, and the rest is prepared meanwhile.
  await settleBoth(guest.context.clients.open(guest.ref.home, guest.spec), prepareLane(guest, hasNetwork));
  guest.runner.prepare(sandboxRecords(guest));
}

async function prepareLane(guest: Guest, hasNetwork: boolean): Promise<void> {
  const { paths, spec } = guest;
  mkdirSync(paths.root, { recursive: true });
  removeMounts([paths.dev]);
  makeGuestDev(paths.dev);
  rmSync(paths.texts, { recursive: true, force: true });
  writeTexts(paths, spec);
  writeCpuList(guest);
  guest.cgroup.make(guest.limits);
  if (hasNetwork) return;
  await guest.makeNetwork(guest.address, spec.ownResolver);
  routeConnections(guest.names.namespace, spec);
  // Connect before the launch, so that a failure to connect means that the program never ran.
  await guest.connect();
}

/** Ends the guest's sandbox with all that has been started in it. */
async function dropSandbox(guest: Guest): Promise<void> {
  guest.sandboxShape = undefined;
  guest.runner.close();
  await guest.killTasks();
  guest.cgroup.remove();
}

/** Creates a sandbox that waits for a job like the lane's previous one. */
export function prepareSandbox(guest: Guest): void {
  guest.cgroup.make(WAITING_LIMITS);
  guest.sandboxShape = shapeOf(guest);
  guest.runner.prepare([...sandboxRecords(guest), ['early', '1']]);
}

/** Whether the waiting sandbox is the one that {@link buildSandbox} would create now. */
export function fitsSandbox(guest: Guest): boolean {
  return guest.sandboxShape === shapeOf(guest);
}

function shapeOf({ spec }: Guest): string {
  const fields = JSON.stringify(SANDBOX_FIELDS.map((field) => spec[field]));
  return fields + borrowsDescriptors(spec) + mountsText() + (spec.files === undefined ? identitiesOf(spec.mounts) : '');
}

/** A job without the file server has these mounts themselves, and a replaced bind mount can leave the table as it was. */
function identitiesOf(used: readonly HomeMount[]): string {
  return mountsAtLastChange()
    .filter(({ path }) => used.some((mount) => mount.path === path))
    .map(identityOf)
    .join();
}

/** A sandbox keeps the file systems of this machine that were mounted when it was created. */
function mountsText(): string {
  const mounts = mountsAtLastChange();
  const text = mountTexts.get(mounts) ?? JSON.stringify(withoutJobMounts(mounts));
  mountTexts.set(mounts, text);
  return text;
}
