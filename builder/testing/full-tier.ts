// The full tier: chooses parts, and makes a stage of each.
import { randomInt } from 'node:crypto';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Stage } from './kinds.ts';
import { FULL_PARTS, type Part } from './parts.ts';
import { SANITIZER_SUITES } from './sanitizer-suites.ts';

export function globsOfPart({ name }: Part): readonly string[] {
  return [name === 'fuzz' ? 'test/fuzz/*.test.ts' : `test/full/${name}/*.test.ts`];
}

/** The named parts, or all of them. @throws PlumpError PLUMP_USAGE for an unknown name */
export function chooseParts(names: readonly string[]): readonly Part[] {
  const all = FULL_PARTS.map(({ name }) => name);
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new PlumpError('PLUMP_USAGE', `unknown part of the full tier '${unknown}'`, {
      hint: `parts: ${all.join(', ')}`,
    });
  return names.length === 0 ? FULL_PARTS : FULL_PARTS.filter(({ name }) => names.includes(name));
}

/** The stage that runs a part. A seed in the environment repeats a fuzz run. */
export function stageOfPart(chosen: Part, env: Readonly<Record<string, string | undefined>>): Stage {
  const seed = chosen.kind === 'fuzz' ? { PLUMPOS_SEED: env['PLUMPOS_SEED'] ?? `${randomInt(2 ** 32)}` } : {};
  const suite = { kind: chosen.kind, globs: globsOfPart(chosen), env: seed };
  return {
    name: chosen.name,
    command: [...Object.entries(seed).map((variable) => variable.join('=')), './plumpos test full', chosen.name].join(
      ' ',
    ),
    needs32BitImage: chosen.name.startsWith('i586'),
    sharedLab: chosen.sharedLab,
    suites: chosen.name === 'sanitizers' ? SANITIZER_SUITES : [suite],
  };
}
