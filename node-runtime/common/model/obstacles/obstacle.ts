// An obstacle is a reason why a job or a process cannot migrate. Code decides by its kind, and only shows its text.
import { textOf } from '../../base/byte-text.ts';
import { withoutControls } from '../../base/controls.ts';
import { choice, type Decoder, list, object, text as anyText } from '../../base/decoder.ts';
import { CAPTURE_KINDS, FROZEN_KINDS } from './capture-kinds.ts';
import { JOB_KINDS } from './job-kinds.ts';
import type { KindRow } from './kind.ts';
import { MEMBER_KINDS } from './member-kinds.ts';

const KINDS = { ...JOB_KINDS, ...MEMBER_KINDS, ...CAPTURE_KINDS, ...FROZEN_KINDS };

export type ObstacleKind = keyof typeof KINDS;

export interface Obstacle {
  readonly kind: ObstacleKind;
  readonly text: string;
}

type NamesIn<Text> = Text extends `${string}{${infer Name}}${infer Rest}` ? Name | NamesIn<Rest> : never;
type ValuesFor<Names extends string> = [Names] extends [never] ? [] : [Readonly<Record<Names, string | number>>];

const MAX_OBSTACLES = 256;
const MAX_TEXT_LENGTH = 500;

/** @param values one for each `{name}` in the kind's text */
export function obstacle<Kind extends ObstacleKind>(
  kind: Kind,
  ...values: ValuesFor<NamesIn<(typeof KINDS)[Kind]['text']>>
): Obstacle {
  const given: Readonly<Record<string, unknown>> = values[0] ?? {};
  return { kind, text: KINDS[kind].text.replace(/\{(\w+)\}/g, (_, name: string) => String(given[name])) };
}

export function rowOf({ kind }: Pick<Obstacle, 'kind'>): KindRow {
  return KINDS[kind];
}

export function isLock({ kind }: Obstacle): boolean {
  return kind === 'locked';
}

/** Adds which process has the obstacle. */
export function inProcess({ kind, text }: Obstacle, name: string, pid: number): Obstacle {
  return { kind, text: `${text} (${name}, pid ${pid})` };
}

export function textsOf(obstacles: readonly Obstacle[]): string[] {
  return obstacles.map(({ text }) => text);
}

export function distinct(obstacles: readonly Obstacle[]): Obstacle[] {
  return [...new Map(obstacles.map((one) => [one.text, one])).values()];
}

/** Bounds a list for another member or a terminal. It keeps the first of every kind, so that no remedy is lost. */
export function bounded(obstacles: readonly Obstacle[], max = MAX_OBSTACLES): Obstacle[] {
  const firsts = [...Map.groupBy(obstacles, ({ kind }) => kind).values()].map(([first]) => first);
  const kept = new Set([...new Set([...firsts, ...obstacles])].slice(0, max));
  return obstacles
    .filter((one) => kept.delete(one))
    .map(({ kind, text }) => ({ kind, text: withoutControls(text, '?').slice(0, MAX_TEXT_LENGTH) }));
}

/** For obstacles that were read from /proc, whose file names are arbitrary bytes of arbitrary length. */
export function displayable(obstacles: readonly Obstacle[], max?: number): Obstacle[] {
  const decoded = distinct(obstacles).map(({ kind, text }) => ({ kind, text: textOf(text) }));
  return bounded(decoded, max);
}

export const decodeObstacles: Decoder<readonly Obstacle[]> = list(
  object({
    kind: choice(...(Object.keys(KINDS) as ObstacleKind[])),
    text: anyText({ max: MAX_TEXT_LENGTH, pattern: /^\P{Cc}*$/u }),
  }),
  MAX_OBSTACLES,
);
