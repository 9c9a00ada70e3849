// The value of --dependency, and whether it lets a job start.
import type { Store } from '../../client/store/store.ts';
import { usage } from './getopt.ts';

const TYPES = ['after', 'afterok', 'afterany', 'afternotok'] as const;

interface Condition {
  readonly type: (typeof TYPES)[number];
  /** A job or a whole array, or with `index` one job of an array. */
  readonly id: number;
  readonly index?: number | undefined;
}

export interface Dependency {
  readonly text: string;
  /** One condition is enough. */
  readonly isAny: boolean;
  readonly conditions: readonly Condition[];
  /** The job waits for the user's earlier jobs with its name. */
  readonly isSingleton?: boolean;
}

/** The part of a job that its dependency is about. */
interface Dependent {
  readonly number: number;
  readonly definition: { readonly name: string; readonly dependency?: Dependency | undefined };
}

export type Outcome = 'met' | 'open' | 'never';

/** Returns undefined for an empty value, as Slurm does. @throws PlumpError PLUMP_USAGE */
export function parseDependency(text: string): Dependency | undefined {
  if (text === '') return undefined;
  const invalid = () =>
    usage(
      `Job dependency problem: '${text}' is not like afterok:12:13 or afterany:12; the types are ${TYPES.join(', ')} and singleton`,
    );
  if (text.includes(',') && text.includes('?')) throw invalid();
  let type: Condition['type'] = 'afterany';
  const parts = text.split(/[,?]/);
  const conditions = parts.flatMap((part) => {
    if (part === 'singleton') return [];
    const words = part.split(':');
    const named = TYPES.find((each) => each === words[0]);
    if (named !== undefined && words.length === 1) throw invalid();
    // A number after a comma keeps the type before it.
    type = named ?? type;
    return words.slice(Number(named !== undefined)).map((word): Condition => {
      const [, id, index] = /^(\d{1,15})(?:_(\d{1,7}))?$/.exec(word) ?? [];
      if (id === undefined) throw invalid();
      return { type, id: Number(id), index: index === undefined ? undefined : Number(index) };
    });
  });
  return { text, isAny: text.includes('?'), conditions, isSingleton: parts.includes('singleton') };
}

/** @throws PlumpError PLUMP_USAGE if a condition names no job of the user */
export function checkDependency(store: Store | undefined, { conditions }: Dependency): void {
  const unknown = conditions.find((condition) => store === undefined || statesOf(store, condition).length === 0);
  if (unknown !== undefined)
    throw usage(`Job dependency problem: you have no job ${[unknown.id, unknown.index ?? []].flat().join('_')}`);
}

export function outcomeOf(store: Store, job: Dependent): Outcome {
  const { dependency } = job.definition;
  if (dependency === undefined) return 'met';
  const outcomes = dependency.conditions.map((condition) => conditionOutcome(condition, statesOf(store, condition)));
  if (dependency.isSingleton === true) outcomes.push(hasNamesake(store, job) ? 'open' : 'met');
  const order: readonly Outcome[] = dependency.isAny ? ['met', 'open'] : ['never', 'open', 'met'];
  return order.find((outcome) => outcomes.includes(outcome)) ?? 'never';
}

function hasNamesake(store: Store, { number, definition }: Dependent): boolean {
  const sql = `SELECT 1 FROM tasks JOIN jobs USING (number) WHERE ended IS NULL AND number != ?1
    AND (number < ?1 OR started IS NOT NULL) AND definition ->> 'name' = ?2 LIMIT 1`;
  return store.all(sql, number, definition.name).length > 0;
}

function conditionOutcome({ type }: Condition, states: readonly string[]): Outcome {
  if (type === 'after') return states.includes('PENDING') ? 'open' : 'met';
  const ended = states.filter((state) => !['PENDING', 'RUNNING', 'COMPLETING'].includes(state));
  const hasFailed = ended.some((state) => state !== 'COMPLETED');
  if (states.length === 0 || (type === 'afterok' && hasFailed)) return 'never';
  if (ended.length < states.length) return 'open';
  return type === 'afternotok' && !hasFailed ? 'never' : 'met';
}

function statesOf(store: Store, { id, index }: Condition): string[] {
  const rows =
    index === undefined
      ? store.all<{ state: string }>(
          'SELECT state FROM tasks WHERE number = ?1 UNION SELECT state FROM tasks WHERE id = ?1',
          id,
        )
      : store.all<{ state: string }>('SELECT state FROM tasks WHERE number = ? AND arrayIndex = ?', id, index);
  return rows.map(({ state }) => state);
}
