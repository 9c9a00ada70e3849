// Repeats work during which Debian's archive has replaced a package.
import { PlumpError } from '#runtime/common/base/errors.ts';

/** A build uses several suites, and each of them may have moved on. */
const MAX_ATTEMPTS = 4;

/** A package is gone, and the package lists have been refreshed. What was resolved before is out of date. */
export class ReplacedPackageError extends PlumpError {
  constructor(cause: unknown) {
    super('PLUMP_FETCH', 'the Debian archive keeps replacing packages', {
      hint: 'run the same command again',
      cause,
    });
  }
}

/** @param work resolves its packages anew each time that it is called. */
export async function withCurrentPackages<T>(work: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof ReplacedPackageError) || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
