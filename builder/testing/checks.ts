// Runs the linters, each of which is reported like a test.
import { globSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import type { Io } from '#runtime/common/cli/verb.ts';
import { openTools } from '../host/open-tools.ts';
import { cFilesToCheck } from './c-files.ts';
import { scriptsToCheck } from './shell-scripts.ts';
import { PREPROCESSOR_FLAGS } from '../steps/programs/c-programs.ts';

/** The result of one linter; `notes` is its output. */
export interface CheckResult {
  readonly name: string;
  readonly passed: boolean;
  readonly notes: string;
}

/** The linters from npm: the name of the check, then the command. */
const NPM_CHECKS: readonly (readonly [string, string, ...string[]])[] = [
  ['the source type-checks (tsc)', 'tsc'],
  ['the web page type-checks (tsc)', 'tsc', '-p', 'node-runtime/tools/web/page'],
  ['source and tests follow the lint and import rules (oxlint)', 'oxlint', '--quiet'],
  ['the formatting is standard (biome)', 'biome', 'format', '--reporter=summary', '.'],
  ['no file, export or dependency is unused (knip)', 'knip', '--no-progress', '--no-config-hints'],
];

const C_FLAGS = ['-xc', '-std=gnu11', '-nostdinc', ...PREPROCESSOR_FLAGS];
const C_HEADERS = ['usr/lib/llvm-14/lib/clang/*/include', 'usr/include/x86_64-linux-gnu', 'usr/include'];

/** Runs the linters one after the other, on the pinned Node.js in the checkout `root`. */
export async function* runChecks(root: string, io: Pick<Io, 'env' | 'err' | 'signal'>): AsyncGenerator<CheckResult> {
  const bin = path.join(root, 'node_modules/.bin');
  const env = { PATH: `${bin}:${process.env['PATH'] ?? ''}`, NO_COLOR: '1' };
  const check = async (name: string, file: string, args: readonly string[]): Promise<CheckResult> => {
    const { exitCode, all } = await execa(file, args, {
      cwd: root,
      all: true,
      reject: false,
      cancelSignal: io.signal,
      env,
    });
    return { name, passed: exitCode === 0, notes: all };
  };
  for (const [name, program, ...args] of NPM_CHECKS) yield await check(name, path.join(bin, program), args);

  const options = { env: io.env, signal: io.signal, notice: (text: string) => io.err(text) };
  const { file, args } = (await openTools('lint', options)).command('shellcheck');
  yield await check('the shell scripts pass (shellcheck)', file, [...args, '--format=gcc', ...scriptsToCheck(root)]);

  const clang = await openTools('clang', options);
  const sources = cFilesToCheck(root);
  const format = clang.command('usr/lib/llvm-14/bin/clang-format');
  yield await check('C is formatted (clang-format)', format.file, [...format.args, '--dry-run', '-Werror', ...sources]);
  const tidy = clang.command('usr/lib/llvm-14/bin/clang-tidy');
  const headers = globSync(C_HEADERS, { cwd: clang.root }).flatMap((directory) => ['-isystem', clang.path(directory)]);
  const compiler = ['--', ...C_FLAGS, ...headers];
  yield await check('C passes its linter (clang-tidy)', tidy.file, [...tidy.args, '--quiet', ...sources, ...compiler]);
}
