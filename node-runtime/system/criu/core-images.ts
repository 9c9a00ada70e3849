// Lists the images of the threads in a dump.
import { readdirSync } from 'node:fs';

/** Returns the path of each core-*.img, by the thread's ID inside the job. */
export function coreImages(directory: string): Map<number, string> {
  const ids = readdirSync(directory).flatMap((name) => /^core-(\d+)\.img$/.exec(name)?.[1] ?? []);
  return new Map(ids.map((id) => [Number(id), `${directory}/core-${id}.img`]));
}
