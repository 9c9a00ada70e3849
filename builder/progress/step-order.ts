// Starts each step of a build as soon as the steps that it needs have finished.

/** A step without `needs` waits for all steps before it in the list. */
export interface Ordered<Step> {
  readonly needs?: readonly Step[];
}

export interface StepRuns<Step> {
  /** Runs `work` once the step may start. Only the step that fails first rejects; the others count as stopped. */
  run(step: Step, work: () => Promise<void>): Promise<'done' | 'stopped'>;
  /** Waits until no step is running. @throws the error of the step that failed first */
  finished(): Promise<void>;
}

/**
 * `run` must be called for every step.
 * @param stop is called at the first failure, and ends the running steps
 */
export function orderSteps<Step extends Ordered<Step>>(steps: readonly Step[], stop: () => void): StepRuns<Step> {
  const ends = new Map(steps.map((step) => [step, Promise.withResolvers<void>()]));
  const whenEnded = (some: readonly Step[]) => Promise.all(some.flatMap((step) => ends.get(step)?.promise ?? []));
  const errors: unknown[] = [];
  return {
    async run(step, work) {
      try {
        await whenEnded(step.needs ?? steps.slice(0, steps.indexOf(step)));
        if (errors.length > 0) return 'stopped';
        await work();
        return 'done';
      } catch (error) {
        if (errors.push(error) > 1) return 'stopped';
        stop();
        throw error;
      } finally {
        ends.get(step)?.resolve();
      }
    },
    async finished() {
      await whenEnded(steps);
      if (errors.length > 0) throw errors[0];
    },
  };
}
