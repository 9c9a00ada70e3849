// Runs an external program with a timeout.
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { type Child, spawnChild } from './spawn.ts';

/**
 * Runs a program and returns its standard output. The child starts before the call returns, so it inherits the caller's
 * current network namespace. It is killed after `timeoutMs`.
 * @throws PlumpError PLUMP_TOOL with the command line and the program's error output
 */
export type RunCommand = (
  file: string,
  args: readonly string[],
  options?: { readonly input?: string; readonly timeoutMs?: number },
) => Promise<string>;

const MAX_OUTPUT = 16 * 2 ** 20;

/** The real implementation of {@link RunCommand}. */
export const runCommand: RunCommand = (file, args, { input = '', timeoutMs = 20_000 } = {}) =>
  new Promise((resolve, reject) => {
    const failed = (reason: string, cause?: unknown) =>
      reject(new PlumpError('PLUMP_TOOL', `${file} ${args.join(' ')}: ${reason}`, { cause }));
    let child: Child;
    try {
      child = spawnChild({ file, args, env: { ...process.env, LC_ALL: 'C' }, input: Buffer.from(input), streams: 2 });
    } catch (error) {
      return failed(messageOf(error), error);
    }
    const timer = setTimeout(() => {
      child.kill();
      // Reject without waiting: even SIGKILL does not end a process that is blocked on a dead file server.
      failed(`took longer than ${Math.round(timeoutMs / 1000)} s`);
    }, timeoutMs);
    const output = { out: '', err: '' };
    const collect = (name: 'out' | 'err') => (chunk: string) => {
      output[name] += chunk;
      if (output[name].length > MAX_OUTPUT) child.kill();
    };
    child.streams[0]?.setEncoding('utf8').on('data', collect('out'));
    child.streams[1]?.setEncoding('utf8').on('data', collect('err'));
    void child.closed.then(({ status, signal }) => {
      clearTimeout(timer);
      if (status === 0) resolve(output.out);
      else failed(output.err.trim() || (signal ? `killed by ${signal}` : `exit status ${status}`));
    });
  });
