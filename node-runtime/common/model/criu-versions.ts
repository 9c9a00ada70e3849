// The known incompatibilities between CRIU versions, kernels and CPUs. The builder and the agent choose a CRIU with
// this table and explain failures with it, but a real dump and restore decides (system/criu/migration-support.ts).

/** The oldest CRIU that works on every kernel and CPU in the table. A head's tree carries at least this version. */
export const NEWEST_NEEDED_CRIU = '4.2.1';

/** The directory of that CRIU and its libraries, relative to /usr/lib/plumpos. */
export const NEWER_CRIU_DIRECTORY = 'criu-newer';

/** Sorted by CRIU version, newest first. */
const KERNEL_NEEDS = [
  // Linux 7.1 removed UDP-Lite, whose sockets older versions insist on listing in a job's network namespace.
  { kernel: '7.1', criu: NEWEST_NEEDED_CRIU },
  // Linux 6.16 rejects SO_PASSCRED on TCP and UDP sockets, which older versions read from every socket.
  { kernel: '6.16', criu: '4.2' },
  // Linux 6.13 split [vvar_vclock] off the [vvar] mapping.
  { kernel: '6.13', criu: '4.1' },
] as const;

/** AMX state makes the XSAVE area larger than the 4096 bytes that older versions reserve. */
const CRIU_FOR_AMX = '3.19';

export const CRIU_FOR_PIDFDS = '4.1';

/** Compares the first three numbers of two versions. Anything after them, such as `-2` or `-rc1`, is ignored. */
export function isAtLeast(version: string, minimum: string): boolean {
  const parse = (text: string) => /^(?:\d+:)?(\d+)\.(\d+)(?:\.(\d+))?/.exec(text) ?? [];
  const [actual, wanted] = [parse(version), parse(minimum)];
  const differences = [1, 2, 3].map((i) => Number(actual[i] ?? 0) - Number(wanted[i] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) >= 0;
}

/** Returns the requirement that this CRIU version does not meet, or undefined if none is known. */
export function unmetCriuNeed(criu: string, kernel: string, cpuFlags: readonly string[] = []): string | undefined {
  const need = KERNEL_NEEDS.find((row) => isAtLeast(kernel, row.kernel) && !isAtLeast(criu, row.criu));
  if (need) return `Linux ${kernel} needs CRIU ${need.criu} or later`;
  if (cpuFlags.includes('amx_tile') && !isAtLeast(criu, CRIU_FOR_AMX))
    return `a CPU with AMX needs CRIU ${CRIU_FOR_AMX} or later`;
  return undefined;
}
