// Types that describe a fault scenario: the fault, the migration step at which it hits, and the expected result.

/** The machines of `lab up 2 --head`. The head is the job's home, and the job migrates from n1 to n2. */
export const MACHINES = ['head', 'n1', 'n2'] as const;
export type Machine = (typeof MACHINES)[number];

/** The storage to fill: /run, the directory of a guest's images, or all of RAM. */
export type Store = 'run' | 'images' | 'memory';

/** A fault to inject. */
export type Blow =
  | { readonly kind: 'agent' | 'relay' | 'power'; readonly machine: Machine }
  /** A clean reboot. */
  | { readonly kind: 'reboot'; readonly machine: 'head' }
  /** CRIU is killed `after` seconds from the start of its work, or proportionally sooner in a native lab. */
  | { readonly kind: 'criu'; readonly machine: Machine; readonly after: number }
  /** A silent partition, either of one machine from all others or between two machines. */
  | { readonly kind: 'cut'; readonly of: readonly [Machine, Machine?]; readonly seconds: number }
  | { readonly kind: 'full'; readonly machine: Machine; readonly store: Store; readonly seconds: number };

/** A host operation on the calling side (`home.dump`) or on the host (`host.dump`). With `.done`, just after it. */
export interface Place {
  readonly machine: Machine;
  readonly operation: string;
}

/** The expected result for the job. `lost` is the host that the deputy's error must name. */
export type Fate = 'whole' | 'ends with home' | { readonly lost: Machine } | { readonly mayBeLost: Machine };

/** A job on n1, a fault and the expected result. */
export interface Trial {
  /** When the fault hits: at a migration step, `before` the migration, or while the job is `away` without one. */
  readonly when: Place | 'before' | 'away';
  /** The migration is made to fail at this step, and `when` is a step of the resulting abort. */
  readonly fails?: Place;
  readonly blow: Blow;
  readonly fate: Fate;
  /** The move must not succeed. */
  readonly stays?: true;
  /** Whether the job holds a file lock, which adds steps to the migration. */
  readonly locks: boolean;
  /** Options for `plumpos run`. */
  readonly options?: string;
}

/** A trial whose migration can pause at its step until other migrations have reached theirs. */
export type HeldTrial = Trial & { readonly when: Place };

/** Returns whether the agent kills itself at its fault point. For any other fault it pauses there. */
export function isOwnBlow({ when, blow }: Pick<Trial, 'when' | 'blow'>): boolean {
  return typeof when === 'object' && blow.kind === 'agent' && blow.machine === when.machine;
}

/** Returns whether the fault ends all of home's jobs. */
export function takesHomeAway(blow: Blow): boolean {
  return blow.kind === 'reboot' || (blow.kind === 'power' && blow.machine === 'head');
}
