// `plumpos lab copy`: copies a file to or from a lab machine.

import path from 'node:path';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb, type Io } from '#runtime/common/cli/verb.ts';
import { attachLab } from '../../lab/control/control-client.ts';
import { copyFrom, copyTo, type StartProgram } from '../../lab/control/copy-file.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';

const LIMIT_SECONDS = 600;

export const copyVerb = defineVerb({
  name: 'copy',
  group: 'Lab',
  summary: 'copy a file into a machine, or out of it',
  words: 'FILE NAME:PATH | NAME:PATH FILE',
  maxWords: 2,
  examples: ['plumpos lab copy ./a.out head:/home/alice', 'plumpos lab copy n1:/run/plumpos/agent.log .'],
  options: { json: { type: 'flag', help: 'print source, target and size as a JSON object' } },
  async run({ values, positionals: [from = '', to = ''], io }) {
    const source = remoteOf(from);
    const target = remoteOf(to);
    if (from === '' || to === '' || (source === undefined) === (target === undefined))
      throw new PlumpError('PLUMP_USAGE', 'lab copy needs a source and a target: a local file and a NAME:PATH', {
        hint: 'plumpos lab copy ./a.out n1:/tmp; write a local name with a colon as ./a:b',
      });
    const bytes = target
      ? await copyTo(programStarter(target.name, io), path.resolve(io.cwd, from), target.path)
      : await copyFrom(programStarter(source?.name ?? '', io), source?.path ?? '', path.resolve(io.cwd, to));
    if (values.json) io.out(`${JSON.stringify({ from, to, bytes })}\n`);
    return EXIT.done;
  },
});

function remoteOf(arg: string): { name: string; path: string } | undefined {
  const [, name, file] = /^([a-z][a-z0-9]*):(.+)$/s.exec(arg) ?? [];
  return name === undefined || file === undefined ? undefined : { name, path: file };
}

function programStarter(name: string, io: Io): StartProgram {
  return async (argv, onStderr) => {
    const request = { verb: 'exec', name, argv, tty: false, seconds: LIMIT_SECONDS } as const;
    const session = await attachLab(labDirectory(io.env), request, onStderr);
    io.signal.addEventListener('abort', () => session.lose(io.signal.reason as Error), { once: true });
    return session;
  };
}
