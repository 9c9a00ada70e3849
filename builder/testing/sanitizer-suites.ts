// The suites of the part `sanitizers`, which repeats the integration tests of C programs with ASan and UBSan.
import { IMAGE_PROGRAMS, isLibrary } from '../steps/programs/c-programs.ts';
import type { Suite } from './kinds.ts';

/** The libraries and the probe work only inside or under CRIU, and the lab's agent is always sanitized in its test. */
const PROGRAMS = [
  ...IMAGE_PROGRAMS.filter((name) => !isLibrary(name) && name !== 'criu-probe' && name !== 'lab-agent'),
  'srun',
];

/** job-rewind, job-services and job-stream always run with the sanitizers. */
const JOB_TESTS = 'job-{descriptors,home-needs,lifetime,stdio,terminal,verbs}';
const OTHER_TESTS = '{cant-move,freeze,homefs,log-gate,mfs,queue,relay,rsh,run-at-home,speed,srun,stopped-tasks}';

function suite(programs: readonly string[], ...globs: string[]): Suite {
  const files = globs.map((glob) => `test/${glob}.test.ts`);
  return { kind: 'integration', globs: files, env: { PLUMPOS_SANITIZE: programs.join(' ') } };
}

export const SANITIZER_SUITES: readonly Suite[] = [
  suite(PROGRAMS, 'full/sanitizers/first'),
  suite(
    PROGRAMS,
    `integration/**/${JOB_TESTS}`,
    `integration/**/${OTHER_TESTS}`,
    'integration/policy/capture{,-refusals}',
  ),
  suite(['homefs'], 'integration/jobs/homefs/!(homefs*)'),
  suite(['guard'], 'integration/jobs/guard/*'),
  suite(['engine'], 'build/engine'),
  suite([], 'full/sanitizers/last'),
];
