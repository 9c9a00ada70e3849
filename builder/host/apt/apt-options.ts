// What a private apt instance is opened with.
import type { AptSource, ArchiveKind } from '../../formats/apt-sources.ts';

export interface AptRootOptions {
  /** The cache directory. */
  readonly cache: string;
  readonly sources: readonly AptSource[];
  /** Defaults to binary packages. */
  readonly kind?: ArchiveKind;
  /** A second architecture, whose packages are named like `musl-dev:i386`. */
  readonly foreign?: 'i386';
  readonly signal?: AbortSignal | undefined;
  /** Reports slow operations. */
  notice(text: string): void;
  /** Reports that old package lists are in use. The default is a notice. */
  warn?(text: string): void;
  /** Refresh the package lists regardless of their age, and unpack cached packages again. */
  readonly fresh?: boolean;
  /** Refresh the package lists if they lack an optional suite. */
  readonly wantsAllSuites?: boolean;
}
