// Waits for a file that a job of alice's creates in her home directory on the head.
import type { Ended, LabUnderTest } from './lab.ts';

/** Waits until the job has created the file. @throws with the job's stderr if the job ends first, and on timeout */
export async function untilCreated(
  lab: LabUnderTest,
  file: string,
  job: Promise<Ended>,
  seconds?: number,
): Promise<void> {
  let end: Ended | undefined;
  // The test itself awaits the job, and reports a rejection.
  job.then((result) => (end = result)).catch(() => {});
  const exists = async () => {
    if (end !== undefined) throw new Error(`the job ended early with ${end.status}: ${end.stderr}`);
    return (await lab.as('head', 'alice', `test -e ${file}`)).status === 0;
  };
  await lab.until(exists, Boolean, seconds);
}
