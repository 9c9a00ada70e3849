// Reads the symbolic links among a user's hidden files, as that user and in another process.
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import { runShim, userRecords } from '../../../system/linux/process/shim.ts';
import { type HomeLink, LINK_PATTERNS } from '../core/default-rules.ts';

const TIMEOUT_MS = 30_000;

/**
 * @param unserved the mounts that the job does not get. They may hang, so no link is followed into them.
 * @throws PlumpError PLUMP_REFUSED, because rules without the links would leave their targets open
 */
export async function readHomeLinks(user: JobUser, home: string, unserved: readonly string[]): Promise<HomeLink[]> {
  const records = [
    ...userRecords(user),
    ['cwd', home] as const,
    ...LINK_PATTERNS.map((pattern) => ['arg', pattern] as const),
    ...unserved.map((mount) => ['env', mount] as const),
  ];
  // Even SIGKILL does not end a process that is blocked on a dead file server.
  const deadline = new Promise<undefined>((resolve) => setTimeout(resolve, TIMEOUT_MS, undefined).unref());
  const ended = await Promise.race([runShim({ args: ['links'], records, timeoutMs: TIMEOUT_MS }), deadline]);
  if (ended?.status !== 0)
    throw new PlumpError('PLUMP_REFUSED', `cannot read the links among the hidden files in ${textOf(home)}`, {
      hint: 'check whether that directory, or a mount to which such a link leads, answers',
    });
  return [...ended.out.matchAll(/([^\0]+)\0([^\0]+)\0([^\0]+)\0/g)].map(([, name, ...targets]) => ({
    path: `${home}/${name}`,
    targets: [...new Set(targets.map((target) => path.resolve(target)))],
  }));
}
