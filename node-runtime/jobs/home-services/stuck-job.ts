// Reads the last report of a user's file servers about a stuck job. jobs/homefs/server/fence.c writes it.
import path from 'node:path';
import type { StuckJob } from '../../common/model/job/guest-ops.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { sharedDirectory } from './file-traffic.ts';

export function readStuckJob(run: string, uid: number): StuckJob {
  const record = Buffer.alloc(8);
  record.write(readText(path.join(sharedDirectory(run), `${uid}.stuck`)), 'latin1');
  return { id: record.readUInt32LE(0).toString(16).padStart(8, '0'), reportedAt: 1000 * record.readUInt32LE(4) };
}
