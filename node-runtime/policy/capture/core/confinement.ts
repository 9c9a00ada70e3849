// Decides whether a process has privileges or restrictions that a job would not have.
import { isConfining } from '../../../common/model/job/security-label.ts';
import { distinct, obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';

/** The security attributes of a process. */
export interface Confinement {
  /** The texts of /proc/PID/task/TID/status, with the main thread first. */
  readonly threads: readonly string[];
  /** The owner of its files in /proc, which is root unless the process is dumpable. */
  readonly procOwner: number;
  /** The types of the namespaces that it does not share with the agent. */
  readonly ownNamespaces: readonly string[];
  readonly isChrooted: boolean;
  /** Its AppArmor profile or SELinux context, or empty. */
  readonly label: string;
}

/** systemd grants CAP_WAKE_ALARM to every process of a local login. A job merely cannot wake its host. */
const HARMLESS_CAPABILITIES = 1n << 35n;

/** Returns a field of /proc/PID/status or fdinfo, or '' if there is none. */
export function fieldOf(text: string, name: string): string {
  return new RegExp(`^${name}:[ \\t]*(.*?)[ \\t]*$`, 'm').exec(text)?.[1] ?? '';
}

/** Returns a hexadecimal field as a number. */
export function maskOf(text: string, name: string): bigint {
  return BigInt(`0x0${fieldOf(text, name)}`);
}

/**
 * Returns the reasons why a job of `uid` must not get this process's memory, or would free it of a restriction.
 * @param copier the pid of the program that has frozen the process, if it is frozen
 */
export function confinementObstacles(process: Confinement, uid: number, copier?: number): Obstacle[] {
  const { threads, procOwner, ownNamespaces, isChrooted, label } = process;
  if (uid === 0) return [obstacle('root')];
  const reasons = threads.flatMap((status) => threadObstacles(status, uid, copier));
  if (reasons.length === 0 && procOwner !== uid) reasons.push(obstacle('undumpable'));
  if (ownNamespaces.length > 0) reasons.push(obstacle('namespaces', { types: ownNamespaces.join(', ') }));
  else if (isChrooted) reasons.push(obstacle('chroot'));
  if (isConfining(label)) reasons.push(obstacle('security-module', { label }));
  return distinct(reasons);
}

function threadObstacles(status: string, uid: number, copier: number | undefined): Obstacle[] {
  const ids = (name: string) => fieldOf(status, name).split('\t').map(Number);
  const isSet = (name: string) => !['', '0'].includes(fieldOf(status, name));
  const capabilities = maskOf(status, 'CapPrm') & ~HARMLESS_CAPABILITIES;
  const tracer = Number(fieldOf(status, 'TracerPid'));
  if (ids('Uid').some((id) => id !== uid)) return [obstacle('set-user-id')];
  if (new Set(ids('Gid')).size > 1) return [obstacle('set-group-id')];
  if (capabilities !== 0n) return [obstacle('capabilities')];
  if (tracer !== 0 && tracer !== copier) return [obstacle('traced', { program: `process ${tracer}` })];
  if (isSet('Seccomp')) return [obstacle('seccomp')];
  // Landlock is invisible in /proc, but an unprivileged process can use it only with no_new_privs.
  if (isSet('NoNewPrivs')) return [obstacle('no-new-privs')];
  return fieldOf(status, 'x86_Thread_features').includes('shstk') ? [obstacle('shadow-stack')] : [];
}
