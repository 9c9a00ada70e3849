// Compares absolute paths.

/** Whether a path is a directory or lies below it. The comparison is textual and does not resolve links. */
export function isWithin(path: string, directory: string): boolean {
  return directory === '/' || path === directory || path.startsWith(`${directory}/`);
}
