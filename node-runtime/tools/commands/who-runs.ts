// Decides as which user `plumpos all` and `plumpos prove` run their jobs.
import type { SpawnOptions } from 'node:child_process';
import { PlumpError } from '../../common/base/errors.ts';
import type { NodeView } from '../../common/model/member/member.ts';

/** The caller, a named user of this PC, or `plump`, which is a separate case because a node has no runuser. */
export type RunAs = 'caller' | 'plump' | { readonly user: string };

/** The arguments for `spawn`. */
export interface Spawned {
  readonly file: string;
  readonly args: readonly string[];
  readonly options: Pick<SpawnOptions, 'uid' | 'gid' | 'cwd' | 'env'>;
}

/** Must match rootfs/root/etc/passwd. */
const PLUMP = { uid: 1000, gid: 1000, cwd: '/', env: { HOME: '/home/plump', USER: 'plump', LOGNAME: 'plump' } };

/**
 * @param hint the command line to suggest to root on a head.
 * @throws PlumpError PLUMP_DENIED if root on a head names no user.
 */
export function whoRuns(user: string | undefined, uid: number, kind: NodeView['kind'], hint: string): RunAs {
  if (uid !== 0) return user === undefined ? 'caller' : { user };
  if (kind === 'node' && (user ?? 'plump') === 'plump') return 'plump';
  if (user !== undefined) return { user };
  throw new PlumpError('PLUMP_DENIED', "root's programs stay at home", { hint });
}

/** Returns how to spawn a command as that user. */
export function asUser(as: RunAs, argv: readonly string[]): Spawned {
  const [file = '', ...args] = typeof as === 'object' ? ['runuser', '-u', as.user, '--', ...argv] : argv;
  const options = as === 'plump' ? { ...PLUMP, env: { ...process.env, ...PLUMP.env } } : {};
  return { file, args, options };
}
