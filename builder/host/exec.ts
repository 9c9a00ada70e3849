// Runs external programs in a fixed environment and turns their failures into PlumpErrors.
import { execa, type Options } from 'execa';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The environment of every build tool. The user's locale and time zone must not affect the output. */
export function toolEnvironment(): Record<string, string> {
  return { LC_ALL: 'C', TZ: 'UTC', PATH: process.env['PATH'] ?? '/usr/bin:/bin', HOME: process.env['HOME'] ?? '/' };
}

const MAX_ERROR_LINES = 6;

/**
 * Runs a program to completion.
 * @throws PlumpError PLUMP_TOOL or PLUMP_DISK with the last lines of its output, or PLUMP_STOPPED if it was cancelled.
 */
export async function run(
  file: string,
  args: readonly string[],
  options: Options = {},
): Promise<{ stdout: string; stderr: string }> {
  const all = { env: toolEnvironment(), extendEnv: false, stdin: 'ignore', ...options, reject: false } as const;
  const input = options.input === undefined && options.inputFile === undefined ? {} : { stdin: 'pipe' as const };
  const result = await execa(file, args, { ...all, ...input, forceKillAfterDelay: 5000 });
  const text = (value: unknown): string => (typeof value === 'string' ? value : '');
  if (!result.failed) return { stdout: text(result.stdout), stderr: text(result.stderr) };
  if (result.isCanceled) throw new PlumpError('PLUMP_STOPPED', 'stopped');
  const output = text(result.stderr) || text(result.stdout) || result.shortMessage || '';
  const isDiskFull = /No space left on device/i.test(output);
  throw new PlumpError(isDiskFull ? 'PLUMP_DISK' : 'PLUMP_TOOL', `${nameOf(file, args)} failed: ${lastLines(output)}`, {
    cause: result,
    ...(isDiskFull ? { hint: 'free some space on that disk and run the same command again' } : {}),
  });
}

/** Returns the program name for messages. If a tool runs through the dynamic loader, this is the tool's name. */
function nameOf(file: string, args: readonly string[]): string {
  const program = file.includes('ld-linux') ? (args[args.indexOf('--argv0') + 1] ?? file) : file;
  return program.slice(program.lastIndexOf('/') + 1);
}

function lastLines(text: string): string {
  return text.trim().split('\n').slice(-MAX_ERROR_LINES).join('\n');
}
