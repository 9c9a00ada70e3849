// A temporary working directory in which tests run `plumpos build` and inspect what it leaves behind.

import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { largeTmp } from '#builder/host/large-tmp.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const realCache = cacheFolder(process.env);

/** The launcher of this checkout. */
export const plumpos = path.join(root, 'plumpos');

export interface Running {
  /** The negated process group ID, for process.kill. */
  readonly group: number;
  readonly ended: Promise<Ended>;
  /** Waits until the output contains the text. */
  says(text: string): Promise<void>;
}

export interface Ended {
  /** Exit status; null when a signal ended it. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** The expected error of a build that is rejected. */
export interface Refusal {
  readonly status: number;
  readonly code: string;
  readonly message: RegExp;
}

/**
 * The directory has an earlier image in final/. Its cache is private, so that leaked files can be counted, but shares
 * packages and tools with the real one.
 */
export class Workplace implements Disposable {
  readonly folder: string;
  readonly cache: string;

  /** @param missing the steps (`root`, `media` …) to leave out of the cache, so that the build must run them. */
  constructor(missing: readonly string[] = []) {
    this.folder = mkdtempSync(path.join(largeTmp(), 'plumpos-build-'));
    this.cache = path.join(this.folder, '.cache');
    mkdirSync(path.join(this.cache, 'steps'), { recursive: true });
    for (const part of ['apt', 'debs', 'trees', 'unpacked'])
      if (existsSync(path.join(realCache, part))) symlinkSync(path.join(realCache, part), path.join(this.cache, part));
    for (const name of readdirSync(path.join(realCache, 'steps')))
      if (!missing.some((step) => name.startsWith(`${step}-`)) && !name.startsWith('.') && !name.endsWith('.json'))
        symlinkSync(path.join(realCache, 'steps', name), path.join(this.cache, 'steps', name));
    for (const file of ['final/plumpos.iso', 'final/pxe/root.cpio', 'final/notes of mine'])
      this.write(file, `the ${file} of before`);
    this.write('final/SHA256SUMS', 'hash of before  plumpos.iso\nhash of before  pxe/root.cpio\n');
  }

  path(...parts: readonly string[]): string {
    return path.join(this.folder, ...parts);
  }

  write(file: string, content: string | Uint8Array, mode = 0o644): void {
    mkdirSync(path.dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), content, { mode });
  }

  read(file: string): string {
    return readFileSync(this.path(file), 'utf8');
  }

  /** Starts `plumpos` in a new process group, as a shell would. */
  start(words: readonly string[], env: Readonly<Record<string, string>> = {}): Running {
    return this.#start(plumpos, words, env);
  }

  async run(...words: readonly string[]): Promise<Ended> {
    return await this.start(words).ended;
  }

  /**
   * Runs a shell script as root in new namespaces, given as unshare's option letters. `$@` is the `plumpos` command.
   */
  async runIn(namespaces: string, script: string, ...words: readonly string[]): Promise<Ended> {
    const args = [`-r${namespaces}`, 'sh', '-e', '-c', script, 'sh', plumpos, ...words];
    return await this.#start('unshare', args, {}).ended;
  }

  /** Runs `plumpos` on a pseudo-terminal. Everything that it shows is returned as stdout. */
  async runInTerminal(...words: readonly string[]): Promise<Ended> {
    const line = `stty cols 120; ${[plumpos, ...words].map((word) => `'${word}'`).join(' ')}`;
    const env = { CI: undefined, NO_COLOR: undefined, TERM: 'xterm' };
    return await this.#start('script', ['-qec', line, '/dev/null'], env).ended;
  }

  #start(file: string, words: readonly string[], env: Readonly<Record<string, string | undefined>>): Running {
    const [program, ...args] = endsWithUs([file, ...words], 'TERM');
    const child = spawn(program, args, {
      cwd: this.folder,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, PLUMPOS_CACHE: this.cache, ...env },
    });
    let stdout = '';
    let stderr = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => void (stdout += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => void (stderr += text));
    const ended = once(child, 'close').then(([status]): Ended => ({ status: status as number | null, stdout, stderr }));
    const says = async (text: string) => {
      while (!`${stdout}${stderr}`.includes(text)) await once(child.stderr, 'data');
    };
    return { group: -(child.pid as number), ended, says };
  }

  /** Lists everything in final/ with its modification time and hash. */
  final(): string[] {
    const names = readdirSync(this.path('final'), { recursive: true, encoding: 'utf8' }).toSorted();
    return names.map((name) => {
      const state = statSync(this.path('final', name));
      const content = state.isFile() ? hash('sha256', readFileSync(this.path('final', name))) : 'folder';
      return `${name} ${state.mtimeMs} ${content}`;
    });
  }

  /** Lists the temporary directories that a build has left in the cache. */
  leftovers(): string[] {
    const work = /^\.(build|work|fetch)-/;
    const directories = [this.cache, path.join(this.cache, 'steps')].filter((folder) => existsSync(folder));
    return directories.flatMap((folder) => readdirSync(folder)).filter((name) => work.test(name));
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Asserts that `plumpos` fails with exactly one error and this status, and leaves final/ and the cache clean. */
export async function refuses(
  t: ExecutionContext,
  place: Workplace,
  run: (place: Workplace) => Promise<Ended>,
  { status, code, message }: Refusal,
): Promise<void> {
  const before = place.final();
  const end = await run(place);
  const errors = end.stderr.split('\n').filter((line) => line.startsWith('plumpos: '));
  t.is(end.status, status, end.stderr);
  t.is(errors.length, 1, end.stderr);
  t.true(errors[0]?.endsWith(`(${code})`) === true || end.stderr.includes(`(${code})`), end.stderr);
  t.regex(end.stderr, message);
  t.notRegex(end.stderr, /^ +at |defect of plumpos/m);
  t.is(end.stdout, '');
  t.deepEqual(place.final(), before, 'final/ was touched');
  t.deepEqual(place.leftovers(), []);
}
