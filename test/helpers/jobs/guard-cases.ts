// Prepares the guard and the programs of test/fixtures/cpus for the tests of one file.
import { mkdtempSync, rmSync } from 'node:fs';
import test from 'ava';
import type { Guarding } from '#runtime/common/model/cpu/cpu-rules.ts';
import { compileCpuCases } from './cpu-cases.ts';
import { GuardedJob } from './guarded-job.ts';
import { nativePrograms } from '../system/member-programs.ts';
import { compileFixture } from '../policy/plain-process.ts';

/** A CPU without FMA4, which this one really lacks, and one without LZCNT and TZCNT too. */
export const NO_FMA4: Guarding = { isStrict: false, watched: ['fma4'] };
export const NO_BIT_COUNTS: Guarding = { isStrict: false, watched: ['fma4', 'lzcnt', 'tzcnt'] };

/** The programs are in `bin`, which is on a job's PATH. */
export async function guardCases() {
  const bin = mkdtempSync('/tmp/plumpos-guard-');
  const captured = ['blocked', 'ignored-signals'].map((name) => compileFixture(bin, name));
  const [programs] = await Promise.all([nativePrograms(), compileCpuCases(bin), ...captured]);
  test.after.always(() => rmSync(bin, { recursive: true }));
  const start = (script: string, guarding?: Guarding, setUp = ':') =>
    GuardedJob.start(`PATH=${bin}:$PATH; ln -s ${bin}/*.so .; ${script}`, { programs, guarding, setUp });
  const run = async (script: string, guarding?: Guarding) => {
    await using job = await start(script, guarding);
    return await job.output();
  };
  return { bin, start, run };
}
