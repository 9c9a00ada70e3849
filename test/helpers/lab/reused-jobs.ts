// Finds out whether jobs have gone on with a next command of their batch.

/** A script that prints how many rows of the user's history share their job with an earlier row. */
export const NEXT_COMMANDS = `plumpos history ended | awk 'NR > 1 && seen[$2]++ { n++ } END { print n + 0 }'`;

/** A script that prints `yes` once there is such a row. */
export const HAS_REUSED = `[ "$(${NEXT_COMMANDS})" -gt 0 ] && echo yes`;

/** Within a batch's command, this expands to the PID of the job's first program, which is that of its deputy. */
export const FIRST_PID = `$(cut -d "" -f 2 /proc/$PPID/cmdline)`;
