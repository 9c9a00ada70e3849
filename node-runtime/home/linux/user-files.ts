// Inspects users' files through /proc and the shim, so that a file system that hangs cannot block the agent.
import { constants } from 'node:fs';
import { PlumpError } from '../../base/errors.ts';
import { processState } from '../../linux/process-state.ts';
import { readText } from '../../linux/read-text.ts';
import { runShim, userRecords } from '../../linux/shim.ts';
import { readDescriptor, readWorkingDirectory } from '../../linux/task-facts.ts';
import type { FileState, UserFiles } from '../core/user-files.ts';

const IDENTIFY_TIMEOUT_MS = 60_000;

export const USER_FILES: UserFiles = {
  async identify(user, paths) {
    const records = [...userRecords(user), ...paths.map((path) => ['arg', path] as const)];
    const { status, out } = await runShim({ args: ['identify'], records, timeoutMs: IDENTIFY_TIMEOUT_MS });
    const lines = out.split('\n').slice(0, -1);
    if (status === 0 && lines.length === paths.length) return lines.map(parseState);
    throw new PlumpError('PLUMP_SYSTEM', `cannot inspect the ${paths.length} files of the job`);
  },
  ofDeputy({ pid, start }) {
    if (processState(pid)?.start !== start) return undefined;
    const flagsOf = (fd: number) => /^flags:\s+(\d+)/m.exec(readText(`/proc/${pid}/fdinfo/${fd}`))?.[1] ?? '0';
    return {
      nameOf: (what) => (what === 'cwd' ? readWorkingDirectory(pid) : readDescriptor(pid, what)),
      appends: (fd) => (Number.parseInt(flagsOf(fd), 8) & constants.O_APPEND) !== 0,
    };
  },
};

function parseState(line: string): FileState | 'other' | 'missing' {
  if (line === 'other' || line === 'missing') return line;
  const [, inode = '', identity = '', size, modified = ''] = line.split(' ');
  return { inode, identity, size: Number(size), modified };
}
