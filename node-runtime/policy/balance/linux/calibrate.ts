// Runs the native calibrate program and parses its output.
import { PlumpError } from '../../../common/base/errors.ts';
import type { CoreRates } from '../../../common/model/cpu/speed.ts';
import { CALIBRATE } from '../../../system/linux/process/native-program.ts';
import { runCommand, type RunCommand } from '../../../system/linux/process/run-command.ts';

/**
 * Measures hardware cores concurrently. This takes under 2 s on an idle machine and up to 15 s on a busy one.
 * @param cores the logical CPUs of each core
 * @throws PlumpError PLUMP_TOOL if the program fails, PLUMP_BUSY if it got too little CPU time for a result
 */
export async function calibrate(
  cores: readonly (readonly number[])[],
  run: RunCommand = runCommand,
): Promise<readonly CoreRates[]> {
  const output = await run(
    CALIBRATE,
    cores.map((cpus) => cpus.join(',')),
  );
  const lines = output.trim().split('\n');
  if (lines.length !== cores.length) throw parseError(output);
  return lines.map((line, i) => coreRates(line, (cores[i] ?? []).length));
}

/** Parses `INTEGER FLOAT`, followed for an SMT core by the same two rates with all siblings busy. */
function coreRates(line: string, cpus: number): CoreRates {
  const numbers = line.split(' ').map(Number);
  if (numbers.length !== (cpus > 1 ? 4 : 2) || !numbers.every((rate) => Number.isSafeInteger(rate) && rate >= 0))
    throw parseError(line);
  if (numbers.includes(0)) throw new PlumpError('PLUMP_BUSY', 'the machine is too busy to be measured');
  const [integer = 0, float = 0, sharedInteger = 0, sharedFloat = 0] = numbers;
  const alone = { integer, float };
  return cpus > 1 ? { alone, shared: { integer: sharedInteger, float: sharedFloat } } : { alone };
}

function parseError(text: string): PlumpError {
  return new PlumpError('PLUMP_TOOL', `cannot parse the output of calibrate: '${text.slice(0, 80)}'`);
}
