// Extracts the cause of a failure from CRIU's log.

const LINES_SHOWN = 2;
const MAX_LENGTH = 500;
/**
 * These lines name no cause. CRIU logs them after any failure, or because members have no iptables, the page server's
 * socket is not TCP, and root in a container cannot raise its limit of descriptors.
 */
const HARMLESS =
  /\): exited, status=|Unable to restore TCP_|(Dump|Restor)ing FAILED|RLIMIT_NOFILE for self|cgroupd: recv/;

/** Returns the first errors, which are the cause, and the last, which name the step that failed, in one line. */
export function summarizeErrors(log: string): string {
  const errors = log.split('\n').filter((line) => line.includes('Error') && !HARMLESS.test(line));
  const texts = [...new Set(errors.map((line) => line.replace(/^.*?Error \S+ /, '')))];
  const shown = [...texts.slice(0, LINES_SHOWN), ...texts.slice(LINES_SHOWN).slice(-LINES_SHOWN)];
  return shown.join('; ').slice(0, MAX_LENGTH);
}
