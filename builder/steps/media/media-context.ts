// The tools and settings that the steps which write parts of the medium share.
import type { SquashfsOptions } from '../../host/squashfs.ts';
import type { Tools } from '../../host/tool-tree.ts';
import type { Arch } from '../../plan/arch.ts';

export interface MediaContext {
  readonly tools: Tools;
  /** Debian's signed boot loaders. The 32-bit image has none. */
  readonly signed: Tools | undefined;
  readonly arch?: Arch;
  readonly signal: AbortSignal;
  /** The step's work directory, which is initially empty. */
  readonly folder: string;
  /** SOURCE_DATE_EPOCH: the time of all generated files, in seconds since 1970. */
  readonly epoch: number;
  readonly compress: Exclude<SquashfsOptions['compress'], 'lz4'>;
}
