// Finds the outputs that a job has renamed since a checkpoint of an earlier release, which has no undo log.
// See "Renamed outputs" in docs/internals/checkpoints.md.
import { textOf } from '../../../../common/base/byte-text.ts';
import { isSetAside, isUnfinishedName } from '../../../../common/guesses/file-names.ts';
import type { JobSpec } from '../../../../common/model/job/job-spec.ts';
import type { FileContents, FileState, UserFiles } from '../user-files.ts';
import { type Checkpoint, hasRunOn, type SavedFile } from './checkpoint-store.ts';

/** The checksums of such a checkpoint were made with this limit. */
const MAX_READ_BYTES = 2 ** 30;

/** A file that begins with the saved contents: the renamed one, or an earlier resume's copy under the saved name. */
export interface Source {
  readonly path: string;
  readonly identity: string;
}

function wholeContents({ path, size }: Pick<SavedFile, 'path' | 'size'>): FileContents {
  return { path, size, limit: MAX_READ_BYTES };
}

/**
 * Returns the source from which a resume recreates the file, or the reason why that is unsafe, or undefined if the
 * rules for all other files apply. @param now what has the saved name at present
 */
export async function sourceOf(
  userFiles: UserFiles,
  checkpoint: Checkpoint,
  file: SavedFile,
  now: FileState | 'other' | 'missing' = 'missing',
): Promise<Source | string | undefined> {
  const { spec, copies } = checkpoint;
  if (file.unfinished === undefined || now === 'other') return undefined;
  // A job that has not run since `--stop` has renamed nothing, and would not repeat its user's rename.
  if (!hasRunOn(checkpoint)) return undefined;
  const ownCopies = copies?.[file.path] ?? [];
  if (now !== 'missing' && !ownCopies.includes(now.identity)) return undefined;
  const wanted = { formerPath: file.path, identities: [file.identity, ...ownCopies], cwd: spec.cwd };
  const path = now === 'missing' ? await userFiles.locate(spec.user, wanted) : file.path;
  if (path === undefined || (now === 'missing' && isSetAside(file.path, path))) return undefined;
  const [state] = await userFiles.identify(spec.user, [path]);
  if (typeof state !== 'object' || !wanted.identities.includes(state.identity)) return undefined;
  const flaw = await flawOf(userFiles, spec, file, { path, size: state.size });
  if (flaw === undefined) return { path, identity: state.identity };
  if (path === file.path) return `${textOf(path)} ${flaw} since the checkpoint`;
  return `${textOf(file.path)} was renamed since the checkpoint to ${textOf(path)}, which ${flaw}`;
}

async function flawOf(
  userFiles: UserFiles,
  { user }: JobSpec,
  { size, unfinished }: SavedFile,
  found: Pick<SavedFile, 'path' | 'size'>,
): Promise<string | undefined> {
  if (found.size < size) return `has shrunk from ${size} to ${found.size} bytes`;
  if (unfinished?.sum === undefined) return 'cannot be verified, because it was too large or unreadable';
  const [sum] = await userFiles.digest(user, [wholeContents({ path: found.path, size })]);
  if (sum === undefined) return 'has become unreadable';
  return sum === unfinished.sum ? undefined : 'was edited';
}

/**
 * A job that has appended to one output will append to its next one too. Returns a refusal if its lost copy may have
 * begun that already, because the beginning would then appear twice.
 */
export async function begunOutput(
  userFiles: UserFiles,
  { spec, files = [] }: Checkpoint,
  file: SavedFile,
  source: Source,
): Promise<string | undefined> {
  if (file.unfinished?.appends !== true) return undefined;
  const known = new Set([source, ...files].map(({ path }) => path));
  const newer = await userFiles.newerNear(spec.user, file, spec.cwd);
  const begun = newer.find((path) => isUnfinishedName(path) && !known.has(path));
  if (begun === undefined) return undefined;
  const risk = `the job may append to ${textOf(begun)} again; remove that file if the job has begun it`;
  return `${textOf(file.path)} was renamed since the checkpoint, and ${risk}`;
}
