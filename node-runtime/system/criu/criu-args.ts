// Builds the command lines with which CRIU dumps and restores a job.
import { C_CONSTANTS } from '../../common/model/c-constants.ts';
import { GHOST_LIMIT_MB } from '../../common/model/job/ghost-limit.ts';
/** The parameters of a dump. */
export interface DumpRequest {
  /** A pre-dump takes only the memory, and lets the tasks continue before it sends the pages. */
  readonly kind: 'dump' | 'pre-dump';
  /** The directory of the previous pre-dump, relative to `images`. Only pages that were written since are sent. */
  readonly parent: string | undefined;
  readonly pid: number;
  readonly images: string;
  readonly externals: readonly string[];
  /** The inode of the job's network namespace, or undefined if the job uses the host's network. */
  readonly netInode: number | undefined;
}

/** The parameters of a restore. */
export interface RestoreRequest {
  readonly root: string;
  readonly images: string;
  readonly externals: readonly string[];
}

/** The name of the job's network namespace in its images. */
const NET = 'jobnet';
/** CRIU's own comparison of CPUs knows neither hints nor adapted jobs. Home decides (docs/internals/cpus.md). */
const CPU_CHECK = '--cpu-cap=none';
const COMMON = `-v2 --manage-cgroups=ignore --tcp-established --file-locks --ghost-limit ${GHOST_LIMIT_MB}M --leave-stopped`;

/** The descriptor on which the shim passes the page server's socket to a dump. */
const PAGES_FD = 3;

/** Returns CRIU's arguments for a dump that sends the memory to the page server. A final one leaves the job stopped. */
export function dumpArgs({ kind, parent, pid, images, externals, netInode }: DumpRequest): string[] {
  const net = netInode === undefined ? [] : [`net[${netInode}]:${NET}`];
  const final = `${COMMON} ${CPU_CHECK} --force-irmap --network-lock nftables`;
  return [
    ...splitArgs(`${kind} -t ${pid} -o dump.log ${kind === 'dump' ? final : '-v2 --manage-cgroups=ignore'}`),
    ...splitArgs(`--page-server --ps-socket ${PAGES_FD}`),
    ...(parent === undefined ? [] : ['--track-mem', '--prev-images-dir', parent]),
    '-D',
    images,
    ...externalArgs([...net, ...externals]),
  ];
}

/** Returns CRIU's arguments for a restore that leaves the tasks stopped. */
export function restoreArgs({ root, images, externals }: RestoreRequest): string[] {
  return [
    ...splitArgs(
      `restore -d -o restore.log ${COMMON} ${CPU_CHECK} --inherit-fd fd[${C_CONSTANTS.FD_RESTORE_NET}]:${NET}`,
    ),
    ...splitArgs('--network-lock nftables'),
    '-D',
    images,
    '--root',
    root,
    ...externalArgs(externals),
  ];
}

/**
 * Returns the further argument for a restore of these images, if they have TCP connections. It makes CRIU drop the job's
 * packets until all sockets exist. Otherwise the first end of a loopback connection would be reset as soon as it sends
 * its queued bytes. Other jobs are spared the 15 ms that this takes.
 */
export function networkLockArgument(imageNames: readonly string[]): string | undefined {
  return imageNames.some((name) => name.startsWith('tcp-stream-')) ? '--empty-ns=net' : undefined;
}

function splitArgs(text: string): string[] {
  return text.split(' ');
}

function externalArgs(externals: readonly string[]): string[] {
  return externals.flatMap((external) => ['--external', external]);
}
