// Runs the scripts that migrate ordinary processes, as alice on the head of a lab.
import path from 'node:path';
import { script } from '../jobs/job-scripts.ts';
import type { Ended, LabUnderTest } from '../lab/lab.ts';

/** Copies a program of test/fixtures/capture into alice's home directory. */
export async function copyProgram(lab: LabUnderTest, name: string): Promise<void> {
  await lab.ok('copy', path.resolve(import.meta.dirname, '../../fixtures/capture', name), `head:/home/alice/${name}`);
}

/** Migrates a process of a pipeline to each of these members. Its stdout is `end` and `status 7` if all went well. */
export async function migratePipeline(lab: LabUnderTest, ...members: string[]): Promise<Ended> {
  await copyProgram(lab, 'count.py');
  return await lab.as('head', 'alice', `set -- ${members.join(' ')}\n${script('plain-pipeline.sh')}`);
}
