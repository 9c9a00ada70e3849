// Tells when a cgroup becomes empty or frozen, through inotify on its cgroup.events.
import { watch } from 'node:fs';

/** Returns undefined if the cgroup is gone or the user has no inotify watches left. The caller must then poll. */
export function watchCgroup(directory: string, onChange: () => void): Disposable | undefined {
  try {
    const watcher = watch(`${directory}/cgroup.events`, { persistent: false }, onChange).on('error', () => {});
    return { [Symbol.dispose]: () => watcher.close() };
  } catch {
    return undefined;
  }
}
