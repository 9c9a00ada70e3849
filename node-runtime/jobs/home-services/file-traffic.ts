// Reads the counters that a user's file servers share. jobs/homefs/server/traffic.c has the same layout.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { type FileTraffic, TRAFFIC_SAMPLE_BYTES, TRAFFIC_SAMPLES } from '../../common/model/job/file-traffic.ts';

const OFFSET = { bytes: 0, roundTrips: 8, delayUs: 16, busyUs: 24, opens: 40, samples: 48 } as const;
const FILE_BYTES = OFFSET.samples + TRAFFIC_SAMPLES * TRAFFIC_SAMPLE_BYTES;

/** The directory of the files that the servers of each user share. @param run the agent's directory below /run */
export function sharedDirectory(run: string): string {
  return path.join(run, 'file-servers');
}

/** All counters are 0 until another member has hosted a job of the user. */
export function readFileTraffic(run: string, uid: number): FileTraffic {
  const record = Buffer.alloc(FILE_BYTES);
  try {
    readFileSync(path.join(sharedDirectory(run), `${uid}.traffic`)).copy(record);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
  const counter = (at: number) => record.readUInt32LE(at) + 2 ** 32 * record.readUInt32LE(at + 4);
  const samples = Array.from({ length: TRAFFIC_SAMPLES }, (_, index) => {
    const at = OFFSET.samples + index * TRAFFIC_SAMPLE_BYTES;
    const [text = ''] = record.toString('latin1', at + 8, at + TRAFFIC_SAMPLE_BYTES).split('\0');
    return { open: counter(at), path: text };
  });
  return {
    bytes: counter(OFFSET.bytes),
    roundTrips: counter(OFFSET.roundTrips),
    delayMs: Math.round(counter(OFFSET.delayUs) / 1000),
    busyMs: Math.round(counter(OFFSET.busyUs) / 1000),
    opens: counter(OFFSET.opens),
    samples: samples.filter((sample) => sample.path !== ''),
  };
}
