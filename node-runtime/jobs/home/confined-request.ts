// Fits the request of a confined user to her rules, or refuses it.
import { constants } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../common/base/byte-text.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { Extra, Stdio } from '../../common/model/job/job-spec.ts';
import { isShared, remedyFor, ruleOf, TEMPORARY } from '../home-services/core/grant-rules.ts';
import type { Confined } from '../home-services/job-mounts.ts';
import type { RunRequest } from './wire/decode.ts';
import { stateOf } from '../home-services/refusals.ts';

const ACCESS_MODE = constants.O_WRONLY | constants.O_RDWR;

export function confinedRefusal(reason: string, hint: string): PlumpError {
  return new PlumpError('PLUMP_REFUSED', `your jobs are confined, and ${reason}`, { hint });
}

/** @throws PlumpError PLUMP_REFUSED if the job could not work, or would lead around the rules */
export function confinedRequest({ rules, home }: Confined, cwd: string, request: RunRequest): RunRequest {
  const { argv, stdio, extras } = request.program;
  if (!isShared(rules, cwd))
    throw confinedRefusal(`${textOf(cwd)} is not in your list`, remedyFor(textOf(cwd), 'write', home));
  const program = request.files.find((file) => !isShared(rules, file));
  if (program !== undefined)
    throw confinedRefusal(`${textOf(program)} is not in your list`, remedyFor(textOf(program), 'read', home));
  const isTemporary = (file: string) =>
    TEMPORARY.includes(ruleOf(rules, file)?.path ?? '') && stateOf(file)?.isFile() === true;
  const input = argv.map((arg) => path.resolve(cwd, arg)).find(isTemporary);
  if (input !== undefined)
    throw confinedRefusal(`they do not see your ${textOf(input)}`, 'move it into a listed directory');
  if (request.hostNetwork)
    throw confinedRefusal('--net host would give them more than your list', 'use --forward PORT');
  const real = extras?.find(({ kind }) => typeof kind === 'object' && 'real' in kind);
  if (real !== undefined)
    throw confinedRefusal(`descriptor ${real.fd} would give them more than your list`, `close it with ${real.fd}>&-`);
  // The deputy serves a file that the job may not open itself.
  const pipeFor = (kind: Stdio | Extra['kind']): 'in' | 'out' | undefined => {
    if (typeof kind !== 'object' || !('path' in kind) || kind.path.startsWith('/dev/')) return undefined;
    if ((kind.flags & ACCESS_MODE) === 0) return isShared(rules, kind.path) ? undefined : 'in';
    return ruleOf(rules, kind.path)?.kind === 'write' ? undefined : 'out';
  };
  const outside = extras?.find(({ kind }) => pipeFor(kind) !== undefined);
  if (outside !== undefined)
    throw confinedRefusal(
      `descriptor ${outside.fd} is a file outside of your list`,
      `list its directory, or close it with ${outside.fd}>&-`,
    );
  // `git status` would otherwise try to write .git, and that would fail the job.
  const env = [
    ...request.program.env.filter((entry) => !entry.startsWith('GIT_OPTIONAL_LOCKS=')),
    'GIT_OPTIONAL_LOCKS=0',
  ];
  return {
    ...request,
    program: { ...request.program, env, stdio: stdio.map((kind) => (pipeFor(kind) ? 'pipe' : kind)) },
  };
}
