// Runs an external program with a timeout.
import { spawn } from 'node:child_process';
import { dlopen } from 'node:ffi';
import { writeSync } from 'node:fs';
import { PlumpError } from '../base/errors.ts';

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
const MFD_CLOEXEC = 1;
const { functions: libc } = dlopen(null, {
  memfd_create: { arguments: ['string', 'u32'], return: 'i32' },
  close: { arguments: ['i32'], return: 'i32' },
});

/** The real implementation of {@link RunCommand}. */
export const runCommand: RunCommand = (file, args, { input = '', timeoutMs = 20_000 } = {}) =>
  new Promise((resolve, reject) => {
    const stdin = memfdWith(input);
    const child = spawn(file, args, { stdio: [stdin, 'pipe', 'pipe'], env: { ...process.env, LC_ALL: 'C' } });
    libc.close(stdin);
    const output = { out: '', err: '' };
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      // Reject without waiting: even SIGKILL does not end a process that is blocked on a dead file server.
      failed(`took longer than ${Math.round(timeoutMs / 1000)} s`);
    }, timeoutMs);
    const failed = (reason: string, cause?: unknown) => {
      clearTimeout(timer);
      reject(new PlumpError('PLUMP_TOOL', `${file} ${args.join(' ')}: ${reason}`, { cause }));
    };
    const collect = (name: 'out' | 'err') => (chunk: string) => {
      output[name] += chunk;
      if (output[name].length > MAX_OUTPUT) child.kill('SIGKILL');
    };
    child.stdout?.setEncoding('utf8').on('data', collect('out'));
    child.stderr?.setEncoding('utf8').on('data', collect('err'));
    child.on('error', (error) => failed(error.message, error));
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      if (code === 0) resolve(output.out);
      else failed(output.err.trim() || (signal ? `killed by ${signal}` : `exit status ${code}`));
    });
  });

/**
 * Returns a memfd that holds the text. `wg` and `nft` open /dev/stdin, which fails with ENXIO on the sockets that
 * Node.js uses as pipes. A regular file is no option, because the input may contain keys.
 */
function memfdWith(text: string): number {
  const fd = libc.memfd_create('input', MFD_CLOEXEC);
  if (fd < 0) throw new PlumpError('PLUMP_SYSTEM', 'memfd_create failed');
  // An explicit position leaves the file offset at 0, where the child starts to read.
  if (text !== '') writeSync(fd, text, 0);
  return fd;
}
