// Checks, with the rights of the job's user, that the files which a job holds can be opened again.
import { type JobUser } from '../../../common/model/job/job-spec.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { GHOST_LIMIT_MB } from '../../../common/model/job/ghost-limit.ts';
import {
  type AccessContext,
  checkFileAccess,
  type FileAnswer,
  SIZE,
  type WantedFile,
} from '../../../system/linux/files/access-check.ts';
import { type OpenResource, readOpenResources } from '../linux/open-resources.ts';
import { pinFile } from '../linux/pinned-file.ts';
import { mapTasks } from '../tasks/map-tasks.ts';

/** A task and its open resources. */
export interface Holder {
  readonly pid: number;
  readonly resources: readonly OpenResource[];
}

/** A file that a task holds. `link` leads to it from outside the job if it has a descriptor. */
interface TaskFile {
  readonly pid: number;
  readonly resource: OpenResource;
  readonly link: string;
}

type Refused<T> = T & { readonly reason: Obstacle };

/** A file that is renamed back and forth can pass for missing in one check, but hardly in all of them. */
const CONFIRMATIONS = 8;
/** Paths that are not on home's file systems: the job's private mounts and the kernel's unnamed files. */
const NOT_HOME_FILE = /^\/(proc|sys|dev)(\/|$)|^\/(memfd:|SYSV|secretmem|anon_hugepage|\[aio\])/;
const DELETED = / \(deleted\)$/;

/** Returns true for a path in /proc or /sys. */
export const isKernelFile = (file: string) => /^\/(proc|sys)\//.test(file);

/**
 * Lists the files in /proc and /sys that restored tasks hold although their user may not open them. CRIU opens whatever
 * an image names, as root. Home's files need no such check, because its file server applies the user's rights.
 */
export async function openedByRoot(pids: readonly number[], user: JobUser, shim?: string): Promise<readonly string[]> {
  const held = (await mapTasks(pids, readOpenResources)).flat();
  const files = held.flatMap(({ target, modes }) => (isKernelFile(target) ? [{ path: target, modes }] : []));
  const place = { user, root: `/proc/${pids[0]}/root`, ...(shim === undefined ? {} : { shim }) };
  const { answers, whole } = await checkFileAccess(place, files);
  if (!whole) return ['cannot check whether its user may open the files that it holds in /proc and /sys'];
  // A missing file belonged to a process that has exited. That is not a denial.
  const denied = files.filter((_, index) => ![undefined, 'ENOENT'].includes(answers[index]?.error));
  return [...new Set(denied.map(({ path }) => `${path} is open, which its user may not open`))];
}

/**
 * Finds the files that CRIU could not copy, or could not reopen on the target with the user's rights.
 * @returns the reasons by host PID
 */
export async function refusals(
  holders: readonly Holder[],
  { user, shim }: { readonly user: JobUser; readonly shim?: string },
): Promise<ReadonlyMap<number, readonly Obstacle[]>> {
  const root = holders[0]?.pid;
  // Root's jobs always stay at home, where root can open everything.
  if (root === undefined || user.uid === 0) return new Map();
  const place = { user, root: `/proc/${root}/root`, ...(shim === undefined ? {} : { shim }) };
  const held = holders.flatMap(({ pid, resources }) => resources.filter(isFile).map((resource) => ({ pid, resource })));
  let refused = await check(
    place,
    held.map((file) => ({ ...file, link: `/proc/${file.pid}/fd/${file.resource.fd}` })),
  );
  for (let round = 0; round < CONFIRMATIONS && refused.length > 0; round++) refused = await confirm(place, refused);
  const byTask = Map.groupBy(refused, ({ pid }) => pid);
  return new Map([...byTask].map(([pid, files]) => [pid, files.map(({ reason }) => reason)]));
}

function isFile({ target, fd }: OpenResource): boolean {
  return target.startsWith('/') && !NOT_HOME_FILE.test(target) && (!DELETED.test(target) || fd !== undefined);
}

/** Returns the files that are obstacles, each with its reason. */
async function check<T extends TaskFile>(place: AccessContext, files: readonly T[]): Promise<Refused<T>[]> {
  const groups = [...Map.groupBy(files, (file) => keyOf(accessCheckFor(file))).values()];
  const { answers } = await checkFileAccess(
    place,
    groups.map(([file]) => accessCheckFor(file as T)),
  );
  return groups.flatMap((group, index) =>
    group.flatMap((file) => {
      const reason = obstacleOf(file.resource.target, answers[index] ?? {});
      return reason === undefined ? [] : [{ ...file, reason }];
    }),
  );
}

/**
 * The tasks run meanwhile, so a name or a descriptor can stand for one file before a check and for another after it.
 * This repeats the check on the very files that they hold now.
 */
async function confirm(place: AccessContext, files: readonly TaskFile[]): Promise<Refused<TaskFile>[]> {
  using pins = new DisposableStack();
  const pinned = files.flatMap((file) => {
    const pin = pins.use(pinFile(file.pid, file.resource));
    return pin === undefined ? [] : [{ ...file, link: pin.link, pin }];
  });
  return (await check(place, pinned)).filter(({ pin }) => pin.isUnchanged());
}

function accessCheckFor({ resource: { target, modes }, link }: TaskFile): WantedFile {
  return DELETED.test(target) ? { path: link, modes: SIZE } : { path: target, modes };
}

function keyOf({ path, modes }: WantedFile): string {
  return `${modes}:${path}`;
}

function obstacleOf(target: string, { error, bytes, names = 0 }: FileAnswer): Obstacle | undefined {
  const path = target.replace(DELETED, '');
  if (names > 0) return obstacle('deleted-link', { path });
  if (bytes !== undefined && bytes > GHOST_LIMIT_MB * 2 ** 20) return obstacle('deleted-large', { path });
  if (error === undefined) return undefined;
  if (error === 'ENOENT') return obstacle('missing-file', { path });
  return error === 'EACCES' ? obstacle('denied-file', { path }) : obstacle('failing-file', { path, error });
}
