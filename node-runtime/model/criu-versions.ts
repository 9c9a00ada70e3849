// The known incompatibilities between CRIU versions, kernels and CPUs. The builder warns with this table. The agent
// uses it to choose a CRIU and to explain a failure, but a real dump and restore decides (criu/migration-support.ts).

/** The oldest CRIU that works on every kernel and CPU in the table. A head's tree carries at least this version. */
export const NEWEST_NEEDED_CRIU = '4.2';

/** The directory of that CRIU and its libraries, relative to a head's tree. */
export const NEWER_CRIU_DIRECTORY = 'criu-newer';

/** Sorted by CRIU version, newest first. */
const KERNEL_NEEDS = [
  // Linux 6.16 rejects SO_PASSCRED on TCP and UDP sockets, which older versions read from every socket.
  { kernel: '6.16', criu: NEWEST_NEEDED_CRIU },
  // Linux 6.13 split [vvar_vclock] off the [vvar] mapping.
  { kernel: '6.13', criu: '4.1' },
] as const;

/** AMX state makes the XSAVE area larger than the 4096 bytes that older versions reserve. */
const CRIU_FOR_AMX = '3.19';

/** Compares the major and minor numbers of two versions. Anything after them, such as `.1-2` or `-rc1`, is ignored. */
export function isAtLeast(version: string, minimum: string): boolean {
  const parse = (text: string) => /^(?:\d+:)?(\d+)\.(\d+)/.exec(text)?.slice(1).map(Number) ?? [];
  const [[major = 0, minor = 0], [minMajor = 0, minMinor = 0]] = [parse(version), parse(minimum)];
  return major > minMajor || (major === minMajor && minor >= minMinor);
}

/** Returns the requirement that this CRIU version does not meet, or undefined if none is known. */
export function unmetCriuNeed(criu: string, kernel: string, cpuFlags: readonly string[] = []): string | undefined {
  const need = KERNEL_NEEDS.find((row) => isAtLeast(kernel, row.kernel) && !isAtLeast(criu, row.criu));
  if (need) return `Linux ${kernel} needs CRIU ${need.criu} or later`;
  if (cpuFlags.includes('amx_tile') && !isAtLeast(criu, CRIU_FOR_AMX))
    return `a CPU with AMX needs CRIU ${CRIU_FOR_AMX} or later`;
  return undefined;
}
