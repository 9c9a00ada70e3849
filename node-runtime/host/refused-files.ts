// Checks, with the rights of the job's user, that the files which a job holds can be opened again.
import type { JobUser } from '../model/job-spec.ts';
import { checkFileAccess, type FileAnswer, SIZE, type WantedFile } from '../linux/access-check.ts';
import { GHOST_LIMIT_MB } from '../criu/criu-args.ts';
import { type OpenResource, readOpenResources } from './linux/open-resources.ts';

/** A task and its open resources. */
export interface Holder {
  readonly pid: number;
  readonly resources: readonly OpenResource[];
}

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
  const held = (await Promise.all(pids.map(readOpenResources))).flat();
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
): Promise<ReadonlyMap<number, readonly string[]>> {
  const root = holders[0]?.pid;
  // Root's jobs always stay at home, where root can open everything.
  if (root === undefined || user.uid === 0) return new Map();
  const place = { user, root: `/proc/${root}/root`, ...(shim === undefined ? {} : { shim }) };
  const candidates = holders.map(({ pid, resources }) => ({ pid, resources: resources.filter(isFile) }));
  const files = Map.groupBy(
    candidates.flatMap(({ pid, resources }) => resources.map((resource) => accessCheckFor(pid, resource))),
    keyOf,
  );
  const { answers } = await checkFileAccess(
    place,
    [...files.values()].map(([file]) => file as WantedFile),
  );
  const byFile = new Map([...files.keys()].map((key, index) => [key, answers[index] ?? {}]));
  const reasons = await Promise.all(
    candidates.map(async ({ pid, resources }) => [pid, await reasonsOf(pid, resources, byFile)] as const),
  );
  return new Map(reasons);
}

function isFile({ target, fd }: OpenResource): boolean {
  return target.startsWith('/') && !NOT_HOME_FILE.test(target) && (!DELETED.test(target) || fd !== undefined);
}

function accessCheckFor(pid: number, { target, modes, fd }: OpenResource): WantedFile {
  if (!DELETED.test(target)) return { path: target, modes };
  return { path: `/proc/${pid}/fd/${fd}`, modes: SIZE };
}

function keyOf({ path, modes }: WantedFile): string {
  return `${modes}:${path}`;
}

async function reasonsOf(
  pid: number,
  resources: readonly OpenResource[],
  answers: ReadonlyMap<string, FileAnswer>,
): Promise<string[]> {
  const found = resources.flatMap((resource) => {
    const answer = answers.get(keyOf(accessCheckFor(pid, resource))) ?? {};
    const text = reasonText(resource.target, answer);
    return text === undefined ? [] : [{ target: resource.target, text }];
  });
  if (found.length === 0) return [];
  // A file that was closed or deleted in the meantime is no longer an obstacle.
  const stillOpen = new Set((await readOpenResources(pid)).map(({ target }) => target));
  return [...new Set(found.flatMap(({ target, text }) => (stillOpen.has(target) ? [text] : [])))];
}

function reasonText(target: string, { error, bytes, names = 0 }: FileAnswer): string | undefined {
  if (names > 0) return `${target.replace(DELETED, '')} was deleted, but the file has another name`;
  if (bytes !== undefined && bytes > GHOST_LIMIT_MB * 2 ** 20)
    return `${target.replace(DELETED, '')} was deleted and holds more than ${GHOST_LIMIT_MB} MB`;
  if (error === undefined) return undefined;
  if (error === 'ENOENT') return `${target} no longer exists`;
  return `${target} could not be opened again by its user${error === 'EACCES' ? '' : ` (${error})`}`;
}
