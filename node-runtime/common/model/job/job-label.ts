// The label of a job that a batch or a Slurm submission has started. It says more than the job's own arguments.
import { choice, type Decoded, integer, object, optional, text } from '../../base/decoder.ts';

/** A label keeps this many characters of its command. */
export const MAX_LABEL_COMMAND = 500;

export const decodeLabel = object({
  kind: choice('batch', 'sweep', 'slurm'),
  /** The number of the sweep or of the Slurm job. A batch in the foreground has none. */
  number: optional(integer()),
  /** The job's number in its batch, or its index in a Slurm array. */
  job: optional(integer()),
  /** As `--dry-run` prints it. For a Slurm job it is the name and the arguments. */
  command: text({ max: MAX_LABEL_COMMAND }),
});
export type JobLabel = Decoded<typeof decodeLabel>;

/** Returns a text such as `sweep 7 #12: ./sim liver` or `slurm 8_3: fold.sh`. */
export function labelText({ kind, number, job, command }: JobLabel): string {
  const place = job === undefined ? '' : `${kind === 'slurm' ? '_' : ' #'}${job}`;
  return `${kind}${number === undefined ? '' : ` ${number}`}${place}: ${command}`;
}

/** Returns what lists show as the command of a job. */
export function shownCommand(job: { readonly argv: readonly string[]; readonly label?: JobLabel | undefined }): string {
  return job.label === undefined ? job.argv.join(' ') : labelText(job.label);
}
