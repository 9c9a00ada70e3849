// Brings what a restore reads of a job's programs and libraries into the target's cache, while the job still runs.
import { type FileParts, MAX_FILE_PARTS } from '../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';
import { Guest } from '../guest.ts';
import { isHomeFile } from '../../job/core/home-mounts.ts';
import { mapTasks } from '../tasks/map-tasks.ts';
import { placeInClient } from '../core/job-mounts.ts';
import { readMappings } from '../../../system/linux/process/mappings.ts';
import { runShim, userRecords } from '../../../system/linux/process/shim.ts';

/** CRIU compares the build ID, which lies at the start of a file. */
const HEAD_BYTES = 16 * 1024;
/** A larger mapping is data, of which the job may have changed only a few pages. */
const MAX_PART_BYTES = 16 * 2 ** 20;
/** It keeps the list within one message, however its bytes are escaped. */
const MAX_PATH_LENGTH = 1024;
/** The restore reads what is left after this time. */
const PREFETCH_MS = 45_000;

/** The kernel reads a page of a private mapping before CRIU can overwrite it with the job's own. */
export async function listLibraries({ cgroup, spec }: Guest): Promise<FileParts> {
  const parts = new Map<string, FileParts[number]>();
  const add = (path: string, offset: number, length: number) =>
    parts.set(`${offset} ${length} ${path}`, { path, offset, length });
  await mapTasks(cgroup.pids(), async (pid) => {
    for (const { name, start, end, offset, privateBytes } of await readMappings(pid, 'smaps')) {
      if (!name.startsWith('/') || name.length > MAX_PATH_LENGTH || !isHomeFile(spec.mounts, name)) continue;
      add(name, 0, HEAD_BYTES);
      if (privateBytes > 0 && end - start <= MAX_PART_BYTES) add(name, Number(offset), Number(end - start));
    }
  });
  return [...parts.values()].slice(0, MAX_FILE_PARTS);
}

/** A part that cannot be read is left to the restore. */
export async function prefetchLibraries({ ref, stop }: Guest, spec: JobSpec, parts: FileParts): Promise<void> {
  const requests = parts.flatMap(({ path, offset, length }) => {
    const place = placeInClient(spec, ref, path);
    return place === undefined ? [] : { root: place.root, arg: `${offset}:${length}:${place.path}` };
  });
  const readers = [...Map.groupBy(requests, ({ root }) => root)].map(([root, group]) => {
    const records = [
      ['root', root] as const,
      ...userRecords(spec.user),
      ...group.map(({ arg }) => ['arg', arg] as const),
    ];
    return runShim({ args: ['prefetch'], records, timeoutMs: PREFETCH_MS, signal: stop.signal });
  });
  await Promise.allSettled(readers);
}
