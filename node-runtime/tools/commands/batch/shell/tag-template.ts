// The text that --tag and --tagstring put before each line of a job's output.
import { bytesOf } from '../../../../common/base/byte-text.ts';
import { type JobInput, markPlaceholders, type Notation } from './placeholders.ts';

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r' };

/**
 * As in GNU parallel, `\t`, `\n`, `\r` and octal escapes such as `\033` stand for their characters.
 * @throws PlumpError PLUMP_USAGE for an invalid placeholder
 */
export function tagTemplate(tagstring: string, notation: Notation): (job: JobInput) => string {
  const text = bytesOf(tagstring).replace(
    /\\([0-3][0-7]{2}|[tnr])/g,
    (_, code: string) => ESCAPES[code] ?? String.fromCharCode(Number.parseInt(code, 8)),
  );
  const { marked, placeholders } = markPlaceholders(text, ' ', { ...notation, appends: false });
  return (job) =>
    `${marked.replace(/./gs, (character) => placeholders.get(character)?.values(job).join(' ') ?? character)}\t`;
}
