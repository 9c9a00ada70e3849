// Chooses the parts of the full tier that a change can affect.
import { execa } from 'execa';
import { PlumpError } from '#runtime/base/errors.ts';
import { FULL_PARTS, type Part } from './full-tier.ts';

/** Documentation, lint settings, the test runner, and tests that are outside the full tier. */
const AFFECTS_NO_PART =
  /\.md$|^(docs|\.ci|builder\/testing|test\/(unit|integration|build|boot|cluster|bench))\/|^(LICENSE|\.gitignore|biome\.json|knip\.json|oxlint\.config\.ts)$/;

/**
 * The files that differ between a commit and the working tree, untracked ones included.
 * @throws PlumpError PLUMP_USAGE when git does not know `ref`
 */
export async function changedFiles(root: string, ref: string): Promise<readonly string[]> {
  const git = (...args: string[]) => execa('git', args, { cwd: root, reject: false });
  const diff = await git('diff', '--name-only', '--no-renames', '-z', '--end-of-options', ref, '--');
  if (diff.failed)
    throw new PlumpError('PLUMP_USAGE', `cannot list the changes since '${ref}': ${diff.stderr || diff.shortMessage}`, {
      hint: 'name a commit, branch or tag of this checkout',
    });
  const untracked = await git('ls-files', '--others', '--exclude-standard', '-z');
  return `${diff.stdout}\0${untracked.stdout}`.split('\0').filter((file) => file !== '');
}

/** The parts that cover these files. A file that no part claims, such as a shared helper, selects every part. */
export function partsForFiles(files: readonly string[]): readonly Part[] {
  const covers = ({ name, covers: prefixes }: Part, file: string) =>
    [`test/full/${name}/`, ...prefixes].some((prefix) => file.startsWith(prefix));
  const relevant = files.filter((file) => !AFFECTS_NO_PART.test(file));
  if (relevant.some((file) => !FULL_PARTS.some((part) => covers(part, file)))) return FULL_PARTS;
  return FULL_PARTS.filter((part) => relevant.some((file) => covers(part, file)));
}
