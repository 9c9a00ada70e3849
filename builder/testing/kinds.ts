// The kinds of tests, and how ava runs each of them.

/** How the tests of one kind are run. */
interface KindSettings {
  /** Test files that run at the same time. */
  readonly concurrency: number;
  /** A run that prints nothing for this long counts as hung. */
  readonly hangMinutes: number;
  readonly needsImage: boolean;
}

export const KINDS = {
  lint: { concurrency: 1, hangMinutes: 5, needsImage: false },
  unit: { concurrency: 2, hangMinutes: 3, needsImage: false },
  fuzz: { concurrency: 2, hangMinutes: 5, needsImage: false },
  web: { concurrency: 1, hangMinutes: 5, needsImage: false },
  integration: { concurrency: 2, hangMinutes: 5, needsImage: false },
  build: { concurrency: 1, hangMinutes: 15, needsImage: true },
  boot: { concurrency: 1, hangMinutes: 15, needsImage: true },
  cluster: { concurrency: 1, hangMinutes: 20, needsImage: true },
} as const satisfies Record<string, KindSettings>;

export type Kind = keyof typeof KINDS;

/** One run of ava, or of the linters. */
export interface Suite {
  readonly kind: Kind;
  /** Globs of its test files, relative to the checkout. */
  readonly globs: readonly string[];
  /** The nice value, for a suite that should only use the CPU time that another one leaves. */
  readonly nice?: number;
  readonly env?: Readonly<Record<string, string>>;
}

/** A timed step of a test run. Its lanes run concurrently, and the suites of a lane in order. */
export interface Stage {
  readonly name: string;
  readonly budgetMinutes: number;
  /** Whether its tests also need the 32-bit image. */
  readonly needs32BitImage?: boolean;
  /** Neighbouring stages with the same name here use one lab. */
  readonly sharedLab?: string | undefined;
  readonly lanes: readonly (readonly Suite[])[];
}
