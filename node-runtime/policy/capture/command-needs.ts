// Applies the rules that keep a job of `plumpos run` at home to the commands of running processes.
import path from 'node:path';
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import { distinct, obstacle, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import { findHomeNeeds, type HomeNeeds, type NeedsContext } from '../../jobs/home/home-needs.ts';
import { decodeDeputyRequest } from '../../jobs/home/wire/decode.ts';
import { runShim, userRecords } from '../../system/linux/process/shim.ts';
import type { ProcessFacts, ProcessTree } from './core/process.ts';
import { localPeerPorts } from './core/sockets.ts';
import { readStrings } from './linux/read-stat.ts';
import { mountObstacle } from './core/surroundings.ts';

type Mounts = Pick<NeedsContext, 'followed' | 'unfollowed'>;

/** Like a job's, the needs of a large tree are predicted from its first commands. */
const MAX_COMMANDS = 8;
const TIMEOUT_MS = 5000;

type Needs = HomeNeeds & { readonly namedPorts: readonly number[] };

/** What the job of a captured process takes from its commands. The ports include those to which it is connected. */
export type CommandFacts = Pick<Needs, 'namedPorts' | 'mayLockDirectory'>;

/** Also returns the reasons that forbid a capture. */
export async function readCommandNeeds(
  tree: ProcessTree,
  mounts: Mounts,
): Promise<{ readonly reasons: readonly Obstacle[]; readonly commands: CommandFacts }> {
  const commands = [...new Map(tree.map((process) => [process.argv.join('\0'), process])).values()];
  const found = (await Promise.all(commands.slice(0, MAX_COMMANDS).map((one) => needsOf(one, mounts)))).flat();
  const reasons = found.flatMap((needs) =>
    needs === undefined
      ? [obstacle('unread-script')]
      : [
          ...needs.mounts.map(mountObstacle),
          ...needs.used,
          ...needs.databases.map(({ path: file }) => obstacle('home-database', { path: file })),
        ],
  );
  const ports = new Set([...localPeerPorts(tree), ...found.flatMap((needs) => needs?.namedPorts ?? [])]);
  const namedPorts = [...ports].slice(0, 3 * C_CONSTANTS.MAX_NAMED_PORTS);
  const mayLockDirectory = found.some((needs) => needs?.mayLockDirectory);
  return { reasons: distinct(reasons), commands: { namedPorts, mayLockDirectory } };
}

/** A relative name is tried in the current directory and in the one in which the shell has started the process. */
async function needsOf(process: ProcessFacts, mounts: Mounts): Promise<(Needs | undefined)[]> {
  const env = await readStrings(process.pid, 'environ');
  const first = env.find((variable) => variable.startsWith('PWD=/'))?.slice('PWD='.length) ?? process.cwd;
  const args = commandOf(process).map((argument) => ['arg', argument] as const);
  const command = [...args, ...env.map((variable) => ['env', variable] as const)];
  const inDirectory = async (cwd: string) => {
    const records = [...userRecords(process.user), ['cwd', cwd] as const, ...command];
    const { status, out } = await runShim({ args: ['describe'], records, timeoutMs: TIMEOUT_MS });
    const known = [['verb', 'run'], ['umask', '0'], ...command];
    const text = known.map(([key, value]) => `${key}=${value}\0`).join('') + out;
    const request = status === 0 ? decodeDeputyRequest(Buffer.from(text, 'latin1')) : undefined;
    const context = { ...mounts, cwd, isSentAway: false };
    if (request === undefined || !('run' in request)) return undefined;
    return { ...findHomeNeeds(request.run, context), namedPorts: request.run.namedPorts ?? [] };
  };
  return await Promise.all([...new Set([process.cwd, first])].map(inDirectory));
}

/** For a script with `#!`, the kernel puts the interpreter and its option first, and names the process after the script. */
function commandOf({ argv, name, executable }: ProcessFacts): readonly string[] {
  const isNamed = (argument = '') => argument.includes('/') && path.basename(argument).slice(0, 15) === name;
  const script = isNamed(executable) ? undefined : [1, 2].find((index) => isNamed(argv[index]));
  return argv.length === 0 ? [executable] : argv.slice(script);
}
