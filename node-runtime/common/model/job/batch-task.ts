// How a batch tells home which of its jobs a deputy is a try at.
import { decodeLabel, type JobLabel, MAX_LABEL_COMMAND } from './job-label.ts';
import { textOf } from '../../base/byte-text.ts';

export interface BatchTask {
  /** The number of its Slurm array, since all of a user's Slurm jobs have one parent. It is 0 in a batch. */
  readonly array: number;
  /** The same for every try at the job, also in a later batch that resumes the first. */
  readonly key: string;
  /** The batch's --retries allows another try after this one. */
  readonly hasRetry?: boolean | undefined;
  /** Missing if it is invalid. */
  readonly label?: JobLabel | undefined;
}

/** After a longer command the job ends, because a start costs little beside it. */
export const MAX_SHORT_MS = 3000;

/** It travels in the deputy's environment, which home gets with the request. */
const VARIABLE = 'PLUMPOS_BATCH_TASK';
const ENTRY = new RegExp(`^${VARIABLE}=(\\d{1,15}):(\\w{1,64})(:retry)?$`);
const LABEL_VARIABLE = 'PLUMPOS_BATCH_LABEL';

export function batchTaskVariables({ array, key, hasRetry, label }: BatchTask): Record<string, string | undefined> {
  return {
    [VARIABLE]: `${array}:${key}${hasRetry === true ? ':retry' : ''}`,
    [LABEL_VARIABLE]: label && JSON.stringify({ ...label, command: label.command.slice(0, MAX_LABEL_COMMAND) }),
  };
}

export function batchTaskIn(env: readonly string[]): BatchTask | undefined {
  const [, array, key, retry] = ENTRY.exec(env.find((entry) => ENTRY.test(entry)) ?? '') ?? [];
  if (key === undefined) return undefined;
  const label = labelIn(env);
  return { array: Number(array), key, hasRetry: retry !== undefined, ...(label && { label }) };
}

export function withoutBatchTask(env: readonly string[]): string[] {
  return env.filter((entry) => !ENTRY.test(entry) && !isLabel(entry));
}

function isLabel(entry: string): boolean {
  return entry.startsWith(`${LABEL_VARIABLE}=`);
}

/** A label is only shown, so a job with an invalid one runs without it. */
function labelIn(env: readonly string[]): JobLabel | undefined {
  try {
    return decodeLabel(JSON.parse(textOf(env.find(isLabel)?.slice(LABEL_VARIABLE.length + 1) ?? '')), 'label');
  } catch {
    return undefined;
  }
}
