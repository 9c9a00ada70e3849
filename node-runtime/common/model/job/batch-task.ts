// How a batch tells home which of its jobs a deputy is a try at.

export interface BatchTask {
  /** The number of its Slurm array, since all of a user's Slurm jobs have one parent. It is 0 in a batch. */
  readonly array: number;
  /** The same for every try at the job, also in a later batch that resumes the first. */
  readonly key: string;
  /** The batch's --retries allows another try after this one. */
  readonly hasRetry?: boolean | undefined;
}

/** It travels in the environment, because the agent of an earlier release refuses a request with an unknown record. */
const VARIABLE = 'PLUMPOS_BATCH_TASK';
const ENTRY = new RegExp(`^${VARIABLE}=(\\d{1,15}):(\\w{1,64})(:retry)?$`);

export function batchTaskVariable({ array, key, hasRetry }: BatchTask): Record<string, string> {
  return { [VARIABLE]: `${array}:${key}${hasRetry === true ? ':retry' : ''}` };
}

export function batchTaskIn(env: readonly string[]): BatchTask | undefined {
  const [, array, key, retry] = ENTRY.exec(env.find((entry) => ENTRY.test(entry)) ?? '') ?? [];
  return key === undefined ? undefined : { array: Number(array), key, hasRetry: retry !== undefined };
}

export function withoutBatchTask(env: readonly string[]): string[] {
  return env.filter((entry) => !ENTRY.test(entry));
}
