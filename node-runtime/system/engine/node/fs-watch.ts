// `watch` of node:fs, on inotify(7).
import { CLOEXEC_NONBLOCK } from '../constants.ts';
import { checked, fileError } from '../errors.ts';
import { libc, stringIn } from '../host.ts';
import { Watcher } from '../loop.ts';
import { EventEmitter } from './events.ts';

/** IN_MODIFY | IN_ATTRIB */
const CHANGES = 0x6;
/** IN_MOVED_FROM | IN_MOVED_TO | IN_CREATE | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF */
const RENAMES = 0xfc0;
const HEADER_BYTES = 16;

type Listener = (type: string, name: string) => void;

/** All watchers share one inotify instance, because a user may have only 128. */
let inotify: Watcher | undefined;
const open = new Set<FileWatcher>();

class FileWatcher extends EventEmitter {
  readonly id: number;
  readonly name: string;
  isPersistent = true;

  constructor(id: number, name: string) {
    super();
    this.id = id;
    this.name = name;
  }

  close(): void {
    if (!open.delete(this)) return;
    // The kernel returns the same ID for every watch of one file.
    if (![...open].some(({ id }) => id === this.id)) libc.inotify_rm_watch(inotify?.fd, this.id);
    updateReference();
  }

  unref(): this {
    this.isPersistent = false;
    updateReference();
    return this;
  }
}

function updateReference(): void {
  if (inotify) inotify.isReferenced = [...open].some(({ isPersistent }) => isPersistent);
}

function readEvents(): void {
  const bytes = Buffer.alloc(4096);
  const length = libc.read(inotify?.fd, bytes, bytes.length);
  for (let at = 0; at < length; at += HEADER_BYTES + bytes.readUInt32LE(at + 12)) {
    const [id, mask] = [bytes.readInt32LE(at), bytes.readUInt32LE(at + 4)];
    if ((mask & (CHANGES | RENAMES)) === 0) continue;
    const name = bytes.readUInt32LE(at + 12) === 0 ? undefined : stringIn(bytes.subarray(at + HEADER_BYTES));
    for (const watcher of [...open].filter((each) => each.id === id))
      watcher.emit('change', mask & RENAMES ? 'rename' : 'change', name ?? watcher.name);
  }
}

export function watch(path: string, options?: { persistent?: boolean } | Listener, listener?: Listener): FileWatcher {
  if (typeof options === 'function') return watch(path, {}, options);
  inotify ??= new Watcher(checked(libc.inotify_init1(CLOEXEC_NONBLOCK), 'inotify_init'));
  const id = libc.inotify_add_watch(inotify.fd, path, CHANGES | RENAMES);
  if (id < 0) throw fileError('watch', path);
  const watcher = new FileWatcher(id, path.slice(path.lastIndexOf('/') + 1));
  watcher.isPersistent = options?.persistent ?? true;
  if (listener) watcher.on('change', listener);
  open.add(watcher);
  inotify.onReadable(readEvents);
  updateReference();
  return watcher;
}
