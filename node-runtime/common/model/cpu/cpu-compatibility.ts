// The rules that decide whether a running job can migrate from one CPU to another. See docs/internals/cpus.md.
import { type CpuModel, UNKNOWN_MODEL } from './cpu-model.ts';

/** The area into which XSAVE writes the vector registers on a member. */
export interface XsaveLayout {
  /** XCR0: the register sets that the kernel has enabled. It is 0 without XSAVE, when programs use FXSAVE. */
  readonly mask: number;
  /** Size of the area, or 0 if it is unknown. Intel and AMD put the same registers at different offsets. */
  readonly bytes: number;
}

/** What a member announces about its CPU. */
export interface CpuFacts {
  /** The features that programs can use, sorted. */
  readonly cpuFlags: readonly string[];
  readonly xsave: XsaveLayout;
  /** Register sets that the CPU has but the kernel has disabled, as XCR0 bits. */
  readonly xsaveDisabled: number;
  readonly cpuModel: CpuModel;
}

export const UNKNOWN_LAYOUT: XsaveLayout = { mask: 0, bytes: 0 };

/** A CPU about which nothing is known. No job migrates to it or from it. */
export const UNKNOWN_CPU: CpuFacts = { cpuFlags: [], xsave: UNKNOWN_LAYOUT, xsaveDisabled: 0, cpuModel: UNKNOWN_MODEL };

/**
 * Flags whose absence cannot break a program. erms and fsrm only say that REP MOVSB is fast. The instructions of
 * cldemote, hle, mpx and 3dnowprefetch execute as NOPs on other 64-bit CPUs. wbnoinvd is privileged, and Linux never
 * enables lwp.
 */
const HINTS: ReadonlySet<string> = new Set('erms fsrm cldemote hle mpx 3dnowprefetch wbnoinvd lwp'.split(' '));

const XCR0_AVX = 0x4;
/** MPX, AVX-512 and protection keys: the register sets after AVX that CRIU restores. */
const XCR0_AFTER_AVX = 0x2f8;

/** The features in `needed` that are not in `available`, without those that are only hints. */
export function missingFeatures(needed: readonly string[], available: readonly string[]): string[] {
  return needed.filter((flag) => !HINTS.has(flag) && !available.includes(flag));
}

/**
 * Whether a job can keep running after a migration between these layouts. glibc computes the size of the XSAVE area
 * once, at startup, and reserves that much stack for each lazily bound call. A larger area overwrites the stack, and
 * a smaller one loses registers. An unknown layout matches nothing.
 */
export function isSameLayout(a: XsaveLayout, b: XsaveLayout): boolean {
  return a.bytes > 0 && a.bytes === b.bytes && a.mask === b.mask;
}

/** A layout for messages, for example `832 bytes, XCR0 0x7`. */
export function layoutText({ mask, bytes }: XsaveLayout): string {
  if (bytes === 0) return 'unknown';
  return mask === 0 ? 'no XSAVE' : `${bytes} bytes, XCR0 0x${mask.toString(16)}`;
}

/**
 * Why this member's CRIU would damage a job's registers, or undefined if it would not. CRIU before 3.18 builds the
 * signal frame for every register set of the CPU, enabled or not. The kernel takes the oversized frame for an FXSAVE
 * frame and clears the upper halves of the AVX registers without an error.
 */
export function registerTrouble({ criu, xsave, xsaveDisabled }: CpuFacts & { criu: string }): string | undefined {
  const [major = 0, minor = 0] = criu.split('.').map((part) => Number.parseInt(part, 10));
  const isAffected = major === 3 && minor < 18 && (xsave.mask & XCR0_AVX) !== 0;
  if (!isAffected || (xsaveDisabled & XCR0_AFTER_AVX) === 0) return undefined;
  return `has CRIU ${criu}, which loses AVX registers when the kernel has disabled CPU features (3.18 is needed)`;
}
