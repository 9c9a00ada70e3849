// The gate: the stages that `plumpos test` runs, with their time budgets for two cores and a warm cache.
import { PlumpError } from '#runtime/base/errors.ts';
import { FULL_PARTS, globsOfPart } from './full-tier.ts';
import { type Kind, KINDS, type Stage, type Suite } from './kinds.ts';

/** The budget for building the image, which precedes the stages. */
export const IMAGE_BUDGET_MINUTES = 1;

const VIRTUAL_CLUSTER = 'test/cluster/everyday.test.ts';
/** Without root, the virtual cluster runs these tests too. */
const NATIVE_CLUSTER = 'test/cluster/native-jobs.test.ts';

/** Which tests of the gate to run. */
export interface GateRequest {
  readonly kinds: readonly Kind[];
  readonly isRoot: boolean;
  /** Adds the full tier's files of these kinds, so that --match finds a title in either tier. */
  readonly includeFullTier: boolean;
}

/** The kinds named on the command line, or all of them. @throws PlumpError PLUMP_USAGE for an unknown kind */
export function chooseKinds(names: readonly string[]): readonly Kind[] {
  const all = Object.keys(KINDS) as Kind[];
  const unknown = names.find((name) => !all.includes(name as Kind));
  if (unknown !== undefined)
    throw new PlumpError('PLUMP_USAGE', `unknown kind of test '${unknown}'`, {
      hint: `kinds: ${all.join(', ')}; 'plumpos test full --list' shows the parts of the full tier`,
    });
  return names.length === 0 ? all : all.filter((kind) => names.includes(kind));
}

/** The stages that contain any of the requested kinds, those that fail fastest first. */
export function gateStages({ kinds, isRoot, includeFullTier }: GateRequest): readonly Stage[] {
  const suite = (kind: Kind, nice = 0, glob = `test/${kind}/**/*.test.ts`): Suite[] => {
    const parts = includeFullTier && glob !== NATIVE_CLUSTER ? FULL_PARTS.filter((part) => part.kind === kind) : [];
    return kinds.includes(kind) ? [{ kind, nice, globs: [glob, ...parts.flatMap(globsOfPart)] }] : [];
  };
  const stage = (budgetMinutes: number, ...lanes: Suite[][]): Stage => {
    const names = lanes.flat().map(({ kind }) => kind);
    return { name: names.join(', '), budgetMinutes, lanes };
  };
  // As root the integration tests and the native lab mostly wait, which leaves CPU time to the virtual PCs.
  const mostlyWaiting = [...suite('integration'), ...suite('cluster', 0, NATIVE_CLUSTER), ...suite('fuzz', 5)];
  const middle = isRoot
    ? [stage(7, mostlyWaiting, [...suite('build', 5), ...suite('boot', 5)])]
    : [stage(20, suite('integration')), stage(6, [...suite('build'), ...suite('fuzz')], suite('boot'))];
  return [
    // Most linters use one CPU, and the other tests leave gaps while they wait.
    stage(6, suite('lint', 19), [...suite('unit'), ...suite('web')]),
    ...middle,
    stage(isRoot ? 11 : 14, suite('cluster', 0, VIRTUAL_CLUSTER)),
  ].filter(({ name }) => name !== '');
}
