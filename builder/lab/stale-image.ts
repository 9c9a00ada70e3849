// Finds a source that has changed since an image was built.
import { globSync, lstatSync, statSync } from 'node:fs';
import path from 'node:path';

/** What goes into an image: from the checkout, and from the directory in which the user builds. */
const OWN_SOURCES = [
  '{node-runtime,rootfs}/**',
  'builder/{addons,debian,formats,plan,render,steps}/**',
  'package-lock.json',
];
const USER_SOURCES = ['{kernels,packages}/*', '{overlay,rootdisk}/**', 'cluster.key'];

/** Returns the path of one such file, or undefined if the image is current. @param root the checkout */
export function sourceNewerThan(iso: string, root: string, cwd: string): string | undefined {
  // An ISO from the cache keeps its old time, but every build changes the directory through its lock file.
  const builtAt = statSync(path.dirname(iso)).mtimeMs;
  const list = (globs: string[], from: string) => globSync(globs, { cwd: from }).map((name) => path.join(from, name));
  return [...list(OWN_SOURCES, root), ...list(USER_SOURCES, cwd)].find((file) => {
    const state = lstatSync(file, { throwIfNoEntry: false });
    return state?.isFile() === true && state.mtimeMs > builtAt;
  });
}
