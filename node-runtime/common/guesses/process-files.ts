// Recognises a file that only describes a running process. A resume must not replace a missing result with a copy.

/** As a JVM's /tmp/hsperfdata_USER/PID. */
export function isProcessFile(file: string, pid: number): boolean {
  return file.endsWith(`/${pid}`);
}
