// Writes the files that a job has in place of home's.
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import type { GuestPaths } from '../../../common/model/job/guest-paths.ts';
import type { JobSpec } from '../../../common/model/job/job-spec.ts';

export function writeTexts({ texts }: GuestPaths, { mounts }: JobSpec): void {
  for (const [index, { text }] of mounts.entries()) {
    if (text === undefined || existsSync(`${texts}/${index}`)) continue;
    mkdirSync(texts, { recursive: true });
    writeFileSync(`${texts}/${index}`, text, 'latin1');
    chmodSync(`${texts}/${index}`, 0o644);
  }
}
