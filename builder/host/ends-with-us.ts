// Ties the lifetime of a child process to that of its parent.

/**
 * Wraps a command so that the kernel sends it `signal` when its parent exits for any reason (Ctrl-C, a kill, a crash).
 * TERM lets it clean up. setpriv, which every Debian has, execs the command, so the PID stays the same.
 */
export function endsWithUs(command: readonly string[], signal: 'TERM' | 'KILL'): readonly [string, ...string[]] {
  return ['setpriv', '--pdeathsig', signal, '--', ...command];
}
