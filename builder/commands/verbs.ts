// Lists the commands that run on the workstation.
import type { Verb } from '#runtime/common/cli/verb.ts';
import { benchVerb, soakVerb } from './bench.ts';
import { bootVerb } from './boot.ts';
import { buildVerb } from './build.ts';
import { checkVerb } from './check.ts';
import { labVerb } from './lab.ts';
import { packageVerb } from './package.ts';
import { releaseVerb } from './release.ts';
import { testVerb } from './test.ts';

export const builderVerbs: readonly Verb[] = [
  buildVerb,
  packageVerb,
  releaseVerb,
  bootVerb,
  labVerb,
  checkVerb,
  testVerb,
  benchVerb,
  soakVerb,
];
