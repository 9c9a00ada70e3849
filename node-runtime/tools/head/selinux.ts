// Gives a head's files the SELinux labels that the machine's policy wants.
import { existsSync } from 'node:fs';
import { messageOf } from '../../common/base/errors.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';

/**
 * New files inherit the label of their directory. Below /usr/lib that is `lib_t`, with which systemd would start the
 * agent in its own domain, where Node.js gets no executable memory.
 */
export async function restoreLabels(directories: readonly string[], say: (line: string) => void): Promise<void> {
  if (!existsSync('/sys/fs/selinux/enforce')) return;
  say("restoring SELinux labels; PlumpOS is not tested with SELinux, so if it fails, see 'sudo ausearch -m avc'");
  await runCommand('restorecon', ['-R', ...directories], { timeoutMs: 120_000 }).catch((error: unknown) =>
    say(`warning: cannot restore the labels, so the agent may not start: ${messageOf(error)}`),
  );
}
