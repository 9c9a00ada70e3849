// Extracts the cause of a failure from CRIU's log.

const LINES_SHOWN = 2;
const MAX_LENGTH = 500;
/** CRIU also logs these when nothing is wrong: members have no iptables, and the page server's socket is not TCP. */
const HARMLESS = /\): exited, status=|Unable to restore TCP_|(Dump|Restor)ing FAILED/;

/** Returns the first errors, which are the cause, and the last, which name the step that failed, in one line. */
export function summarizeErrors(log: string): string {
  const errors = log.split('\n').filter((line) => line.includes('Error') && !HARMLESS.test(line));
  const texts = [...new Set(errors.map((line) => line.replace(/^.*?Error \S+ /, '')))];
  const shown = [...texts.slice(0, LINES_SHOWN), ...texts.slice(LINES_SHOWN).slice(-LINES_SHOWN)];
  return shown.join('; ').slice(0, MAX_LENGTH);
}
