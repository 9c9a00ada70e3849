// Lets a bind mount of home use the volume of the mount that contains its source.
import { lstatSync, type BigIntStats } from 'node:fs';
import { isServed } from '../job/core/home-mounts.ts';
import { inodeIdOf } from '../job/linux/mount-identity.ts';
import { mountsAtLastChange } from '../../system/linux/files/mount-table.ts';
import type { FileAccess, HomeMount } from '../../common/model/job/job-spec.ts';
import { type Bind, chooseBinds, possibleBinds, sourcePath } from './core/bind-mounts.ts';

type Volumes = FileAccess['volumes'];

/**
 * Returns the volume of each served mount.
 * @param passable tells what the user gets of these mounts
 * @param offer returns the volumes of the mounts that need their own
 */
export async function shareVolumes(
  served: readonly HomeMount[],
  passable: (mounts: readonly HomeMount[]) => Promise<readonly HomeMount[]>,
  offer: (mounts: readonly HomeMount[]) => Promise<Volumes>,
): Promise<Volumes> {
  const possible = possibleBinds(mountsAtLastChange(), served);
  if (possible.length === 0) return await offer(served);
  const reachable = await reachableSources(possible, passable);
  const binds = chooseBinds(possible.filter((bind) => reachable.has(sourcePath(bind))).flatMap(withType));
  const own = await offer(served.filter((mount) => !binds.some(({ path }) => path === mount.path)));
  const shared = own.flatMap(({ path: outer, number }) =>
    binds.flatMap(({ path, inner, innerId, isFile, ...bind }) =>
      bind.outer === outer ? { path, number, isFile, ...(inner !== '' && { inner, innerId }) } : [],
    ),
  );
  return [...own, ...shared];
}

/** The server looks up a source as the user, so the user must be able to reach it like a mount point. */
async function reachableSources(
  binds: readonly Bind[],
  passable: (mounts: readonly HomeMount[]) => Promise<readonly HomeMount[]>,
): Promise<Set<string>> {
  const paths = [...new Set(['/', ...binds.map(sourcePath)])];
  const mounts = await passable(paths.map((path) => ({ path, readOnly: false, noexec: false })));
  return new Set(mounts.filter(isServed).map(({ path }) => path));
}

/** Drops the bind unless both of its paths lead to one file or directory. */
function withType(bind: Bind): (Bind & { readonly isFile: boolean; readonly innerId: string })[] {
  const [target, source] = [statusOf(bind.path), statusOf(sourcePath(bind))];
  if (target === undefined || target.dev !== source?.dev || target.ino !== source.ino) return [];
  const innerId = inodeIdOf(target);
  return target.isFile() || target.isDirectory() ? [{ ...bind, isFile: target.isFile(), innerId }] : [];
}

function statusOf(path: string): BigIntStats | undefined {
  try {
    return lstatSync(Buffer.from(path, 'latin1'), { bigint: true });
  } catch {
    return undefined;
  }
}
