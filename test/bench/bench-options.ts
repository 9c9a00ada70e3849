// Parses the command line of a benchmark.
import { runProgram } from '#runtime/common/cli/cli.ts';
import type { OptionTable, Values } from '#runtime/common/cli/options.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { VERSION } from '#runtime/common/base/version.ts';
import { scriptIo } from '../helpers/common/script-io.ts';

/** A benchmark's help text and options. */
interface Bench<T extends OptionTable> {
  readonly name: string;
  readonly summary: string;
  readonly options: T;
  /** Validates the values further before anything starts. @throws PlumpError if they are invalid. */
  check?(values: Values<T>): void;
}

/** Returns the option values, or exits after `--help` or a usage error. It also makes Ctrl-C exit with 130. */
export async function parseBenchOptions<const T extends OptionTable>({
  name,
  summary,
  options,
  check,
}: Bench<T>): Promise<Values<T>> {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130));
  let found: Values<T> | undefined;
  const verb = defineVerb<T>({
    name: `bench ${name}`,
    group: 'Benchmarks',
    summary,
    details: 'Prints the measurements as a table. It does not check them against their goals.',
    examples: [`plumpos bench ${name}`],
    options,
    async run({ values }) {
      check?.(values);
      found = values;
      return 0;
    },
  });
  const program = { verbs: [verb], examples: [], version: VERSION };
  const io = scriptIo(new AbortController().signal);
  const status = await runProgram(program, [verb.name, ...process.argv.slice(2)], io);
  return found ?? process.exit(status);
}
