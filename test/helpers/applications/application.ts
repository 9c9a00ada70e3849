// A row of the table of real applications, which drives their tests and generates docs/reference/applications.md.
import type { ObstacleKind } from '#runtime/common/model/obstacles/obstacle.ts';

export interface ExpectedRefusal {
  /** The obstacles that the refusal must name. */
  readonly kinds: readonly ObstacleKind[];
  /** The same in a few words, for the manual. */
  readonly summary: string;
}

/**
 * Its shell commands get the number of their input in `$I`, and the amount of work in `$N`. One unit of that takes about
 * 0.3 s. The jobs of a sweep share a directory, so the files that they write have `$I` in their names.
 */
export interface Application {
  readonly name: string;
  /** What it computes, for the manual. */
  readonly work: string;
  readonly packages: readonly string[];
  /** Packages of conda-forge, which are installed in /opt/conda. */
  readonly condaPackages?: readonly string[];
  /** Root runs this in place of the packages' install scripts. */
  readonly configure?: string;
  readonly files?: Readonly<Record<string, string>>;
  /** Creates the input. */
  readonly prepare?: string;
  /** One simple command. Its stdout goes to `out.$I`, and its stderr to `err.$I`. */
  readonly command: string;
  /** Succeeds once the program has finished its start-up. */
  readonly isReady: string;
  /** Prints the result without times and dates. The default is all of stdout and stderr. */
  readonly result?: string;
  /** Why its job can neither move nor be saved. */
  readonly cannotMove?: ExpectedRefusal;
  readonly cannotCapture?: ExpectedRefusal;
}

export const HAS_OUTPUT = '[ -s out.$I ]';

export const CONFIGURE_BLAS =
  'cd /usr/lib/x86_64-linux-gnu; ln -sf blas/libblas.so.3 lapack/liblapack.so.3 .; ldconfig';
