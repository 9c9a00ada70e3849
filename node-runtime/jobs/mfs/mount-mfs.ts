// Mounts /mfs and a node's scratch directory, and keeps the list of members current.
import { existsSync, lstatSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Listeners } from '../../common/base/listeners.ts';
import type { Log } from '../../common/base/log.ts';
import { SupervisedProcess } from '../home-services/linux/supervised-process.ts';
import { closeMfsMount, mountsAtMfs } from '../../system/linux/files/mfs-mount.ts';
import { readMounts } from '../../system/linux/files/mount-table.ts';
import { MOUNT, mount } from '../../system/linux/files/mounts.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { replaceFile } from '../../system/linux/files/replace-file.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { MFS } from '../../common/model/mfs.ts';
import { memberListText, withEarlier } from './core/member-list.ts';
import { SCRATCH } from './shares.ts';
import { pollUntil } from '../../common/base/poll-until.ts';

export interface MountDeps {
  members(): readonly NodeView[];
  /** Notifies when the members may have changed. */
  readonly memberChanges: Pick<Listeners, 'add'>;
  readonly clock: Clock;
  readonly log: Log;
}

const MOUNT_TIMEOUT_MS = 3000;
const POLL_INTERVAL_MS = 20;
/** Members change in bursts when a room is switched on. */
const LIST_DELAY_MS = 100;
/** A restarted agent knows the members again within this time. Until then, their directories must not disappear. */
const RELEARN_MS = 30_000;
const MEMBERS_FILE = `${MFS.run}/members`;

/**
 * Starts the process behind /mfs, or adopts that of the previous agent. Returns undefined if this machine cannot have
 * /mfs; jobs then see an empty directory. Disposing the result unmounts it.
 */
export async function mountMfs(program: string, deps: MountDeps): Promise<AsyncDisposable | undefined> {
  const { clock, log } = deps;
  const reason = obstacle();
  if (reason !== undefined) {
    log.info(`/mfs is not mounted: ${reason}`);
    return undefined;
  }
  await using parts = new AsyncDisposableStack();
  parts.use(listMembers(deps));
  parts.defer(closeMfsMount);
  const spec = { file: program, args: ['mount', MFS.directory], pidFile: `${MFS.run}/mount.pid` };
  parts.use(new SupervisedProcess(spec, clock, log));
  await pollUntil(() => mountsAtMfs().length > 0, { clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: MOUNT_TIMEOUT_MS });
  return parts.move();
}

/** The directory comes from a node's boot scripts or from `plumpos join`, which records it for `leave`. */
function obstacle(): string | undefined {
  const mounts = mountsAtMfs();
  if (mounts.length > 0) return mounts.every(({ isOurs }) => isOurs) ? undefined : 'something else is mounted there';
  if (lstatSync(MFS.directory, { throwIfNoEntry: false })?.isDirectory() !== true) return 'there is no such directory';
  if (readdirSync(MFS.directory).length > 0) return 'the directory is not empty';
  return existsSync('/dev/fuse') ? undefined : 'the kernel lacks FUSE';
}

function listMembers({ members, memberChanges, clock, log }: MountDeps): Disposable {
  const parts = new DisposableStack();
  let earlier = readText(MEMBERS_FILE);
  let written = earlier;
  let timer: Disposable | undefined;
  const write = () => {
    const text = withEarlier(memberListText(members()), earlier);
    try {
      if (text !== written) replaceFile(MEMBERS_FILE, text, 0o600);
      written = text;
    } catch (error) {
      log.warn('cannot write the list of members for /mfs', { error: messageOf(error) });
    }
  };
  write();
  parts.defer(() => rmSync(MEMBERS_FILE, { force: true }));
  parts.defer(() => timer?.[Symbol.dispose]());
  parts.use(memberChanges.add(() => (timer ??= clock.after(LIST_DELAY_MS, () => ((timer = undefined), write())))));
  if (earlier !== '') parts.use(clock.after(RELEARN_MS, () => ((earlier = ''), write())));
  return parts;
}

/** The files stay until the node is switched off, so the mount is never removed. */
export function mountScratch(): void {
  if (readMounts().some(({ path }) => path === SCRATCH.source)) return;
  mkdirSync(SCRATCH.source, { recursive: true });
  const flags = MOUNT.noSuid | MOUNT.noDevices;
  mount({ source: 'scratch', target: SCRATCH.source, type: 'tmpfs', flags, data: 'mode=1777,size=25%,nr_inodes=64k' });
}
