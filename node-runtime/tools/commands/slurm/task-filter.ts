// Selects the user's Slurm jobs by the options that squeue, scancel and sacct share.
import type { Store } from '../../client/store/store.ts';
import { parseArray } from './array-indexes.ts';
import { bracketListOf, listOf, usage } from './getopt.ts';
import { readTasks, STATES, type Task } from './tasks.ts';

/** Slurm's other states. No job here has one, but tools ask for them. */
const OTHER_STATES = `BOOT_FAIL BF CONFIGURING CF DEADLINE DL PREEMPTED PR REQUEUED RQ REQUEUE_FED RF REQUEUE_HOLD RH
  RESIZING RS RESV_DEL_HOLD RD REVOKED RV SIGNALING SI SPECIAL_EXIT SE STAGE_OUT SO STOPPED ST SUSPENDED S`.split(
  /\s+/,
);

export interface Filters {
  readonly user?: string | undefined;
  readonly name?: string | undefined;
  readonly states?: string | undefined;
}

/** Each filter is a list with commas. @throws PlumpError PLUMP_USAGE for an unknown state */
export function taskFilter({ user, name, states }: Filters): (task: Task) => boolean {
  const [users, names, wanted] = [listOf(user), listOf(name), listOf(states?.toUpperCase())];
  const known = ['ALL', ...Object.entries(STATES).flat(), ...OTHER_STATES];
  const unknown = wanted?.find((state) => !known.includes(state));
  if (unknown !== undefined) throw usage(`Invalid job state specified: ${unknown}`);
  // An empty list, as from an unset $USER, selects everything.
  const allows = (list: string[] | undefined, ...values: string[]) =>
    !list?.length || values.some((value) => list.includes(value));
  return ({ state, definition }) =>
    allows(users, definition.user, `${process.getuid?.()}`) &&
    allows(names, definition.name) &&
    allows(wanted, 'ALL', state, STATES[state]);
}

export function idsOf(lists: readonly string[]): string[] {
  return lists.flatMap(bracketListOf);
}

/** Returns the tasks of an id such as `12`, `12_3`, `12_[3-5]`, `12.0` or `12.batch`. @throws PlumpError PLUMP_USAGE */
export function tasksOfId(store: Store | undefined, id: string): Task[] {
  const [, number, indexes] = /^(\d{1,15})(?:_(\d+|\[.+\]))?(?:\.(?:batch|\d+))?$/.exec(id) ?? [];
  if (number === undefined) throw usage(`Invalid job id: ${id}`);
  if (indexes === undefined) return readTasks(store, 'number = ?1 OR id = ?1', Number(number));
  const wanted = JSON.stringify(parseArray(indexes).indexes);
  return readTasks(store, 'number = ? AND arrayIndex IN (SELECT value FROM json_each(?))', Number(number), wanted);
}

/** Returns the tasks of several ids, each once and in the order of submission. */
export function tasksOfIds(store: Store | undefined, ids: readonly string[]): Task[] {
  const byId = new Map(ids.flatMap((id) => tasksOfId(store, id)).map((task) => [task.id, task]));
  return [...byId.values()].toSorted((a, b) => a.id - b.id);
}
