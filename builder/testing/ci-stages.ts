// The order in which CI uses its time, after it has run `plumpos test` as an ordinary user.
import { hash } from 'node:crypto';
import { partsForFiles } from './changed-parts.ts';
import { stageOfPart } from './full-tier.ts';
import type { Stage } from './kinds.ts';
import { FULL_PARTS, NATIVE_PARTS } from './parts.ts';
import { allStages, HEAD_CLUSTER_STAGE, ISO_CLUSTER } from './tiers.ts';

/** This code depends most on the kernel, and the native lab has another one than the image. */
const NEEDS_HEAD_CLUSTER =
  /^node-runtime\/\w+\/(host|criu|capture|home-services|homefs|native)\/|^test\/cluster\/everyday/;

export interface CiRun {
  readonly files: readonly string[];
  /** It decides the rotation and the seed of the fuzz part, so that a run can be repeated. */
  readonly commit: string;
  /** The kernel of the 32-bit image is in the cache. */
  readonly isI586Cached: boolean;
}

/** @param root the checkout */
export function ciStages(root: string, { files, commit, isI586Cached }: CiRun): readonly Stage[] {
  const digest = (text: string) => Number.parseInt(hash('sha256', `${commit} ${text}`).slice(0, 8), 16);
  const owners = new Set(partsForFiles(files).map(({ name }) => name));
  const isOwner = ({ name }: Stage) => owners.has(name) || files.includes(`test/${name}.test.ts`);
  const all = allStages(root).filter(({ name }) => name !== ISO_CLUSTER);
  const parts = FULL_PARTS.filter((part) => !NATIVE_PARTS.includes(part));
  // In this order, a part that damages a shared lab could precede the others.
  const rotation = parts
    .map((part) => stageOfPart({ ...part, sharedLab: undefined }, { PLUMPOS_SEED: `${digest('seed')}` }))
    .concat(HEAD_CLUSTER_STAGE)
    .toSorted((a, b) => digest(a.name) - digest(b.name));
  return [
    ...new Set([
      // The linters use one CPU, so the unit tests run beside them.
      ...['lint', 'unit'].flatMap((first) => all.filter(({ name }) => name === first)),
      ...(files.some((file) => NEEDS_HEAD_CLUSTER.test(file)) ? [HEAD_CLUSTER_STAGE] : []),
      ...all.filter(isOwner),
      ...rotation.filter(({ name }) => isI586Cached && name === 'i586'),
      ...all,
      ...rotation.filter(isOwner),
      ...rotation,
    ]),
  ];
}
