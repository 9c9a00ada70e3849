// The gate: the stages that `plumpos test` runs, with their time budgets for two cores and a cold cache.
import { PlumpError } from '#runtime/base/errors.ts';
import { FULL_PARTS, globsOfPart } from './full-tier.ts';
import { type Kind, KINDS, type Stage, type Suite } from './kinds.ts';

/** The budget for building the image, which precedes the stages. With theirs it adds up to 35 minutes as root. */
export const IMAGE_BUDGET_MINUTES = 3;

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
  const suite = (kind: Kind, nice = 0): Suite[] => {
    const parts = includeFullTier ? FULL_PARTS.filter((part) => part.kind === kind) : [];
    return kinds.includes(kind)
      ? [{ kind, nice, globs: [`test/${kind}/**/*.test.ts`, ...parts.flatMap(globsOfPart)] }]
      : [];
  };
  const stage = (budgetMinutes: number, ...lanes: Suite[][]): Stage => {
    const names = lanes.flat().map(({ kind }) => kind);
    return { name: names.join(', '), budgetMinutes, lanes };
  };
  // As root the integration tests mostly wait, which leaves a CPU to the others. In virtual PCs they do not.
  const middle = isRoot
    ? [stage(10, suite('integration'), [...suite('build', 19), ...suite('boot', 5), ...suite('fuzz', 19)])]
    : [stage(14, suite('integration')), stage(2, suite('build')), stage(4, suite('boot'), suite('fuzz', 19))];
  return [
    // Most linters use one CPU, and the other tests leave gaps while they wait.
    stage(8, suite('lint', 19), [...suite('unit'), ...suite('web')]),
    ...middle,
    stage(14, suite('cluster')),
  ].filter(({ name }) => name !== '');
}
