// `plumpos bench` and `plumpos soak`: run one program from test/bench or test/soak against the current image.
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb, type Verb } from '#runtime/common/cli/verb.ts';
import { buildCurrentImage } from '../host/build-current-image.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** A benchmark prints figures and ratios, and asserts nothing. */
export const benchVerb = runnerVerb('bench', 'run a benchmark that compares PlumpOS with a baseline', 'image');

export const soakVerb = runnerVerb(
  'soak',
  'run a soak test, which takes too long for the regular test tiers',
  'migrate --count 100',
);

/** With one of these flags, the program only prints information and needs no image. */
const INFO_FLAGS = ['--help', '-h', '--list'];

/** A file is a program if it declares its own name like this. The other files in the directory are its modules. */
const PROGRAM_NAME = /^ *name: '(?:soak )?([a-z]+)'/m;

function programsIn(directory: string): string[] {
  const files = globSync(`test/${directory}/*.ts`, { cwd: root });
  return files
    .map((file) => path.basename(file, '.ts'))
    .filter(
      (name) => PROGRAM_NAME.exec(readFileSync(path.join(root, `test/${directory}/${name}.ts`), 'utf8'))?.[1] === name,
    );
}

/** Defines a command that builds the image, runs one program from test/DIRECTORY and returns its exit status. */
function runnerVerb(directory: string, summary: string, example: string): Verb {
  return defineVerb({
    name: directory,
    group: 'On the workstation',
    summary,
    words: 'NAME [OPTIONS OF NAME…]',
    stopAtWord: true,
    examples: [`plumpos ${directory} ${example}`],
    options: {},
    async run({ positionals: [name, ...args], io }) {
      const names = programsIn(directory);
      const file = path.join(root, 'test', directory, `${name}.ts`);
      if (name === undefined || !names.includes(name) || !existsSync(file))
        throw new PlumpError(
          'PLUMP_USAGE',
          name === undefined ? `${directory} needs a NAME` : `there is no ${directory} '${name}'`,
          {
            hint: names.length === 0 ? 'none is available' : `choose one of: ${names.toSorted().join(', ')}`,
          },
        );
      if (!args.some((arg) => INFO_FLAGS.includes(arg)) && io.env['PLUMPOS_FINAL'] === undefined)
        await buildCurrentImage(root, io);
      const run = await execa(process.execPath, ['--disable-warning=ExperimentalWarning', file, ...args], {
        stdio: 'inherit',
        reject: false,
        cancelSignal: io.signal,
        forceKillAfterDelay: 20_000,
      });
      return run.exitCode ?? EXIT.failed;
    },
  });
}
