import type { JobUser } from '../model/job-spec.ts';
import { checkFileAccess, type FileAnswer, SIZE, type WantedFile } from '../linux/access-check.ts';
import { GHOST_LIMIT_MB } from '../criu/criu-args.ts';
import { type OpenResource, readOpenResources } from './linux/open-resources.ts';

/** A task and what it holds. */
export interface Holder {
  readonly pid: number;
  readonly things: readonly OpenResource[];
}

/** Not on home's file system: the job's own, or none. */
const OWN = /^\/(proc|sys|dev)(\/|$)|^\/(memfd:|SYSV|secretmem|anon_hugepage|\[aio\])/;
const DELETED = / \(deleted\)$/;
/** What a file without a name is called on an NFS client. */
const SILLY = /\/\.nfs[0-9a-f]{16,}$/;

/** Is that path a file of this machine's kernel? */
export const isKernels = (file: string) => /^\/(proc|sys)\//.test(file);

/**
 * What restored tasks have open of this machine's kernel although their user could not: CRIU opens whatever an image says, and
 * is root there. (What is home's own is asked of its server, with the rights of the user.)
 */
export async function openedByRoot(pids: readonly number[], user: JobUser, shim?: string): Promise<readonly string[]> {
  const held = (await Promise.all(pids.map(readOpenResources))).flat();
  const files = held.flatMap(({ target, modes }) => (isKernels(target) ? [{ path: target, modes }] : []));
  const place = { user, root: `/proc/${pids[0]}/root`, ...(shim === undefined ? {} : { shim }) };
  const { answers, whole } = await checkFileAccess(place, files);
  if (!whole) return ['cannot check whether its user may open the files that it holds in /proc and /sys'];
  // What is not there is of a process that has ended: nobody was denied it.
  const denied = files.filter((_, index) => ![undefined, 'ENOENT'].includes(answers[index]?.error));
  return [...new Set(denied.map(({ path }) => `${path} is open, which its user may not open`))];
}

/**
 * Which files CRIU could not copy or, on the target, not open again with the user's rights.
 * @returns the reasons of each task that has any
 */
export async function refusals(
  holders: readonly Holder[],
  { user, atHome, shim }: { readonly user: JobUser; readonly atHome?: boolean; readonly shim?: string },
): Promise<ReadonlyMap<number, readonly string[]>> {
  const root = holders[0]?.pid;
  // Root's programs stay at home anyway, and nothing is refused to them there.
  if (root === undefined || user.uid === 0) return new Map();
  const place = { user, root: `/proc/${root}/root`, ...(shim === undefined ? {} : { shim }) };
  const asked = holders.map(({ pid, things }) => ({ pid, things: things.filter(isFile) }));
  const files = Map.groupBy(
    asked.flatMap(({ pid, things }) => things.map((thing) => wanted(pid, thing))),
    keyOf,
  );
  const { answers } = await checkFileAccess(
    place,
    [...files.values()].map(([one]) => one as WantedFile),
  );
  // What CRIU would have to do for them there: see criu-args.ts.
  const known = ({ names, ...answer }: FileAnswer) => (atHome && names !== undefined ? { ...answer, names } : answer);
  const byFile = new Map([...files.keys()].map((key, index) => [key, known(answers[index] ?? {})]));
  const reasons = await Promise.all(
    asked.map(async ({ pid, things }) => [pid, await reasonsOf(pid, things, byFile)] as const),
  );
  return new Map(reasons);
}

function isFile({ target, fd }: OpenResource): boolean {
  return target.startsWith('/') && !OWN.test(target) && (!DELETED.test(target) || fd !== undefined);
}

function wanted(pid: number, { target, modes, fd }: OpenResource): WantedFile {
  if (!DELETED.test(target) && !(SILLY.test(target) && fd !== undefined)) return { path: target, modes };
  return { path: `/proc/${pid}/fd/${fd}`, modes: SIZE };
}

function keyOf({ path, modes }: WantedFile): string {
  return `${modes}:${path}`;
}

async function reasonsOf(
  pid: number,
  things: readonly OpenResource[],
  answers: ReadonlyMap<string, FileAnswer>,
): Promise<string[]> {
  const found = things.flatMap((thing) => {
    const answer = answers.get(keyOf(wanted(pid, thing))) ?? {};
    const text = sentence(thing.target, answer);
    return text === undefined ? [] : [{ target: thing.target, text }];
  });
  if (found.length === 0) return [];
  // A file that was closed or deleted meanwhile holds nothing.
  const still = new Set((await readOpenResources(pid)).map(({ target }) => target));
  return [...new Set(found.flatMap(({ target, text }) => (still.has(target) ? [text] : [])))];
}

function sentence(target: string, { error, bytes, names = 0 }: FileAnswer): string | undefined {
  if (names > 0) return `${target.replace(DELETED, '')} was deleted, but the file has another name`;
  if (bytes !== undefined && bytes > GHOST_LIMIT_MB * 2 ** 20)
    return `${target.replace(DELETED, '')} was deleted and holds more than ${GHOST_LIMIT_MB} MB`;
  if (error === undefined) return undefined;
  if (error === 'ENOENT') return `${target} no longer exists`;
  return `${target} could not be opened again by its user${error === 'EACCES' ? '' : ` (${error})`}`;
}
