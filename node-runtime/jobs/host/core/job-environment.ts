// The parts of a job's environment that stand in for things of its home: directories, services and descriptors.
import type { Extra, JobSpec } from '../../../common/model/job/job-spec.ts';
import { variablesAtLaunch } from '../../../common/model/job/slurm-launch.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';

const { RUNTIME_DIRECTORY, SCRATCH_DIRECTORY } = C_CONSTANTS;
/** The port that stands for the ssh-agent in a `forward` record. */
const SSH_AGENT_PORT = 0;

/** Returns the shim's records for the job's descriptors above 2. */
export function extraRecords({ extras = [] }: JobSpec): (readonly [key: string, value: string])[] {
  return extras.map(({ fd, kind }) => ['extra', `${fd}:${descriptorText(kind)}`]);
}

/** Returns the shim's records for the job's forwarded services and its variables. */
export function environmentRecords(spec: JobSpec, nowMs: number): (readonly [key: string, value: string])[] {
  const valueOf = (key: string) => spec.env.find((entry) => entry.startsWith(`${key}=`))?.slice(key.length + 1);
  const runtime = valueOf('XDG_RUNTIME_DIR') ?? '';
  // Only a job that stays at home sees /run. An inner job inherits the variable of a job that does not.
  const lacksRuntime = !spec.stays && (/^(?:\/var)?\/run\//.test(runtime) || runtime === RUNTIME_DIRECTORY);
  const hasAgent = spec.sshAgent === true && valueOf('SSH_AUTH_SOCK') !== undefined;
  const replaced = Object.entries({
    ...(lacksRuntime && { XDG_RUNTIME_DIR: RUNTIME_DIRECTORY }),
    ...(hasAgent && { SSH_AUTH_SOCK: C_CONSTANTS.SSH_AGENT_SOCKET }),
    ...(spec.scratch === true && { TMPDIR: SCRATCH_DIRECTORY }),
    ...variablesAtLaunch(valueOf, Number(spec.cores) || 1, nowMs),
  });
  const kept = spec.env.filter((entry) => !replaced.some(([key]) => entry.startsWith(`${key}=`)));
  const ports = [...(spec.forward ?? []), ...(hasAgent ? [SSH_AGENT_PORT] : [])];
  return [
    ...ports.map((port) => ['forward', String(port)] as const),
    ...(lacksRuntime ? [['runtime', RUNTIME_DIRECTORY] as const] : []),
    ...[...kept, ...replaced.flatMap(([key, value]) => (value === undefined ? [] : `${key}=${value}`))].map(
      (variable) => ['env', variable] as const,
    ),
  ];
}

/** Encodes the kind of a descriptor for the shim. */
export function descriptorText(kind: Extra['kind'] | JobSpec['stdio'][number]): string {
  if (typeof kind === 'string') return kind;
  if ('real' in kind) return `real:${kind.real}`;
  if ('socket' in kind) return `socket:${kind.socket}`;
  return 'same' in kind
    ? `same:${kind.same}`
    : `file:${kind.flags}:${kind.offset}:${expectedFile(kind.path, kind.inode)}`;
}

/** Encodes a path for the shim, which refuses it if it leads to another inode. */
export function expectedFile(path: string, inode: string | undefined): string {
  return inode === undefined ? path : `${inode}:${path}`;
}
