// The stages of `plumpos test`, of `plumpos test all` and of `plumpos test KIND`.
import { globSync } from 'node:fs';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { costOf } from './costs.ts';
import { globsOfPart, stageOfPart } from './full-tier.ts';
import { type Kind, KINDS, type Stage, type Suite } from './kinds.ts';
import { FULL_PARTS, NATIVE_PARTS } from './parts.ts';

export const ISO_CLUSTER = 'cluster/iso';
const HEAD_CLUSTER = 'cluster/everyday';
/** Without root, the cluster with a head runs these tests too. */
const NATIVE_CLUSTER = 'cluster/native-jobs';

/** They measure speed or balance, keep all CPUs busy, or look for the traces of any lab on this machine. */
const RUN_ALONE = new Set(['integration/policy/speed', 'spread', 'mfs', 'membership', 'native']);

const suiteOfKind = (kind: Kind): Suite => ({ kind, globs: [`test/${kind}/**/*.test.ts`] });
const suiteOfFile = (kind: Kind, name: string): Suite => ({ kind, globs: [`test/${name}.test.ts`] });

/** The same with and without root. The fault tests take every tenth step (test/helpers/common/sampled.ts). */
export const QUICK_STAGES: readonly Stage[] = [
  { name: 'unit-sample', suites: [{ ...suiteOfKind('unit'), env: { PLUMPOS_STRIDE: '10' } }] },
  { name: ISO_CLUSTER, suites: [suiteOfFile('cluster', ISO_CLUSTER)] },
].map((stage) => ({ ...stage, command: './plumpos test' }));

/** A Debian head and two nodes in virtual PCs, on the shipped kernel. */
export const HEAD_CLUSTER_STAGE: Stage = {
  name: HEAD_CLUSTER,
  suites: [suiteOfFile('cluster', HEAD_CLUSTER)],
  command: './plumpos test cluster',
};

/**
 * The stages of `test all`. The longest come first, so that short ones fill the end. Those that run alone come last,
 * so that the queue has to empty only once.
 * @param root the checkout
 */
export function allStages(root: string): readonly Stage[] {
  const whole = (['lint', 'unit'] as const).map((kind) => ({ name: kind, suites: [suiteOfKind(kind)] }));
  const files = (['web', 'fuzz', 'integration', 'build', 'boot', 'cluster'] as const).flatMap((kind) =>
    filesOf(root, kind).map((name) => ({ name, suites: [suiteOfFile(kind, name)] })),
  );
  return [...whole, ...files, ...NATIVE_PARTS.map((part) => stageOfPart(part, {}))]
    .filter(({ name }) => name !== HEAD_CLUSTER)
    .map(({ name, suites }) => ({
      name,
      suites,
      command: `sudo ./plumpos test all ${name}`,
      sharesCpus: !RUN_ALONE.has(name),
    }))
    .toSorted((a, b) => Number(b.sharesCpus) - Number(a.sharesCpus) || costOf(b.name) - costOf(a.name));
}

function filesOf(root: string, kind: Kind): string[] {
  const files = globSync([...suiteOfKind(kind).globs], { cwd: root }).toSorted();
  return files.map((file) => file.replace(/^test\/|\.test\.ts$/g, ''));
}

/** The named stages, or all of them. A directory stands for its files. @throws PlumpError PLUMP_USAGE */
export function chooseStages(stages: readonly Stage[], names: readonly string[]): readonly Stage[] {
  const isExact = (name: string) => stages.some((stage) => stage.name === name);
  const matches = (stage: Stage, name: string) =>
    isExact(name) ? stage.name === name : stage.name.startsWith(name.replace(/\/?$/, '/'));
  const unknown = names.find((name) => !stages.some((stage) => matches(stage, name)));
  if (unknown !== undefined)
    throw new PlumpError('PLUMP_USAGE', `'test all' has no stage '${unknown}'`, { hint: 'plumpos test all --list' });
  return stages.filter((stage) => names.length === 0 || names.some((name) => matches(stage, name)));
}

/** The kinds named on the command line, or all of them. @throws PlumpError PLUMP_USAGE for an unknown kind */
export function chooseKinds(names: readonly string[]): readonly Kind[] {
  const all = Object.keys(KINDS) as Kind[];
  const unknown = names.find((name) => !all.includes(name as Kind));
  if (unknown !== undefined)
    throw new PlumpError('PLUMP_USAGE', `unknown kind of test '${unknown}'`, {
      hint: `kinds: ${all.join(', ')}; tiers: all, full`,
    });
  return names.length === 0 ? all : all.filter((kind) => names.includes(kind));
}

export interface KindRequest {
  readonly kinds: readonly Kind[];
  readonly isRoot: boolean;
  /** Adds the full tier's files of these kinds, so that --match finds a title anywhere. */
  readonly includeFullTier: boolean;
}

/** One stage for each kind. */
export function kindStages(root: string, { kinds, isRoot, includeFullTier }: KindRequest): readonly Stage[] {
  return kinds.map((kind) => {
    const own = filesOf(root, kind).filter((name) => isRoot || name !== NATIVE_CLUSTER);
    const parts = FULL_PARTS.filter((part) => includeFullTier && part.kind === kind);
    const globs = [...own.flatMap((name) => suiteOfFile(kind, name).globs), ...parts.flatMap(globsOfPart)];
    return {
      name: kind,
      suites: [{ kind, globs }],
      command: `./plumpos test ${kind}`,
      sharesCpus: kind === 'lint' || kind === 'unit',
    };
  });
}
