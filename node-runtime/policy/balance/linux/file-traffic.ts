// Reads the report in which /mfs gives each job's traffic of the last second (jobs/mfs/native/mfs/traffic.c).
import { existsSync } from 'node:fs';
import { readText } from '../../../system/linux/files/read-text.ts';
import { MFS } from '../../../common/model/mfs.ts';
import { type FileUse, smoothedUses } from '../core/offload/file-use.ts';
import type { GuestReading } from '../guest-readings.ts';

const REPORT = `${MFS.run}/traffic`;

export class FileTraffic {
  /** The smoothed uses by `ID-GENERATION`. */
  #uses = new Map<string, readonly FileUse[]>();

  /** Adds their smoothed traffic to the readings. Call it once a second. */
  addTo(guests: GuestReading[]): GuestReading[] {
    // The file exists only while some job has traffic.
    const report = guests.length > 0 && existsSync(REPORT) ? readText(REPORT) : '';
    if (report === '' && this.#uses.size === 0) return guests;
    const readings = Map.groupBy(parseTraffic(report), ({ job }) => job);
    const before = this.#uses;
    this.#uses = new Map();
    return guests.map((guest) => {
      const job = `${guest.ref.id}-${guest.ref.generation}`;
      const files = smoothedUses(before.get(job) ?? [], readings.get(job) ?? []);
      if (files.length > 0) this.#uses.set(job, files);
      return { ...guest, files };
    });
  }
}

function parseTraffic(report: string): (FileUse & { readonly job: string })[] {
  return [...report.matchAll(/^(\S+) (\S+) (\d+) (\d+) (\d+)$/gm)].map(([, job = '', member = '', ...figures]) => {
    const [waitedMs = 0, bytes = 0, calls = 0] = figures.map(Number);
    return { job, member, waiting: waitedMs / 1000, bytes, calls };
  });
}
