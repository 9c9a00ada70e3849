// Tells when a cgroup becomes empty or frozen, or reaches a memory limit, through inotify on its event files.
import { watch } from 'node:fs';

/** Returns undefined if the cgroup is gone or the user has no inotify watches left. The caller must then poll. */
export function watchCgroup(
  directory: string,
  onChange: () => void,
  file: 'cgroup.events' | 'memory.events' = 'cgroup.events',
): Disposable | undefined {
  try {
    const watcher = watch(`${directory}/${file}`, { persistent: false }, onChange).on('error', () => {});
    return { [Symbol.dispose]: () => watcher.close() };
  } catch {
    return undefined;
  }
}
