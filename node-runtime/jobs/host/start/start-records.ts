// Builds the two messages with which a lane's runner starts a job: one for the sandbox, and one for the program.
import { hasLockFilter } from '../linux/lock-filter.ts';
import { isHomeFile } from '../../job/core/home-mounts.ts';
import { type ShimRecord, userRecords } from '../../../system/linux/process/shim.ts';
import { descriptorText, environmentRecords, expectedFile, extraRecords } from '../core/job-environment.ts';
import { borrowsDescriptors } from '../core/host-rules.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { type JobMount, launchMounts, mountRecord } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';

/** The fields of a job's specification on which its sandbox depends, unless it borrows descriptors. */
export const SANDBOX_FIELDS = [
  'hostName',
  'network',
  'stays',
  'hasHomePids',
  'mounts',
  'files',
  'user',
  'scratch',
  'cores',
] as const;

function withSockets({ atHome }: Guest, mount: JobMount): JobMount {
  const sockets = { kind: 'text', source: PATHS.inner, flags: ['nosuid', 'nodev', 'noexec'] } as const;
  return atHome && mount.target === PATHS.inner ? { ...mount, ...sockets } : mount;
}

export function sandboxRecords(guest: Guest): ShimRecord[] {
  const { spec, paths, names, ref } = guest;
  // Only the runner can take descriptors from the deputy, because the sandbox does not see that process.
  const lender = { pid: String(spec.pid), uid: String(spec.user.uid) };
  return [
    ['cgroup', guest.cgroup.directory],
    ['root', paths.root],
    ['host', spec.hostName],
    ['lockfilter', hasLockFilter(spec) ? '1' : '0'],
    ['homepids', spec.hasHomePids === true ? '1' : '0'],
    ['homeipc', spec.stays ? '1' : '0'],
    ...(guest.address === undefined ? [] : [['netns', names.namespace] as const]),
    ...launchMounts(spec, paths, ref).map((mount) => ['mount', mountRecord(withSockets(guest, mount))] as const),
    ...(borrowsDescriptors(spec) ? [...Object.entries(lender), ...extraRecords(spec)] : []),
  ];
}

export function programRecords({ spec, record }: Guest): ShimRecord[] {
  const { terminal } = spec;
  return [
    ['pid', String(spec.pid)],
    ['parent', String(spec.parent ?? 0)],
    ['reusable', spec.isReusable === true && !spec.stays ? '1' : '0'],
    ['firstpid', String(spec.firstPid ?? 0)],
    ['umask', spec.umask.toString(8)],
    ['nice', String(spec.nice)],
    ['cwd', expectedFile(spec.cwd, isHomeFile(spec.mounts, spec.cwd) ? spec.cwdInode : undefined)],
    ['socket', '/dev/.plumpos/shim'],
    ...userRecords(spec.user),
    ...(record.cpus ?? []).map((cpu) => ['cpu', String(cpu)] as const),
    ...spec.rlimits.map(({ resource, soft, hard }) => ['rlimit', `${resource}:${soft}:${hard}`] as const),
    ...spec.stdio.map((stdio, fd) => ['fd', `${fd}:${descriptorText(stdio)}`] as const),
    ...(terminal ? [['tty', `${terminal.rows}:${terminal.columns}:${terminal.termios}`] as const] : []),
    ...(spec.ignore === undefined ? [] : [['ignore', spec.ignore] as const]),
    ...spec.argv.map((argument) => ['arg', argument] as const),
    ...(borrowsDescriptors(spec) ? [] : extraRecords(spec)),
    ...environmentRecords(spec, Date.now()),
  ];
}
