// Maps the state of a member to the files in /run/hpc, and writes to those files to requests.
import { withoutControls } from '../../../common/base/controls.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import { adminFiles, type AdminRequest, adminRequest, type HpcSettings } from './admin-files.ts';
import { filesIn, type HpcFile } from './hpc-file.ts';
import {
  decayFiles,
  decayRequest,
  type HpcJob,
  type HpcProcess,
  jobFiles,
  type JobRequest,
  jobRequest,
  processFiles,
} from './job-files.ts';
import { nodeFiles } from './node-files.ts';
import { NO_MASK } from '../../../common/model/job/job-mask.ts';
import type { NodeView } from '../../../common/model/member/member.ts';

/** A guest from another home. */
export interface HpcGuest {
  /** The PID of its first process on this member. */
  readonly pid: number;
  /** The number and the name of its home. */
  readonly home: number;
  readonly homeName: string;
  /** Its PID at home. */
  readonly homePid: number;
  readonly uid: number;
  readonly command: string;
  readonly memoryBytes: number;
  readonly cpuMs: number;
}

/** The state from which all files are generated. */
export interface HpcFacts {
  readonly settings: HpcSettings & { readonly yard: number };
  /** The speed of one CPU of this member. */
  readonly speed: number;
  readonly version: string;
  readonly nodes: readonly NodeView[];
  readonly jobs: readonly HpcJob[];
  /** Ordinary processes. None of them has the PID of a job. */
  readonly processes?: readonly HpcProcess[];
  readonly guests: readonly HpcGuest[];
}

/** The action that a write requests. A request for a job carries the job's PID and the UID to act as. */
export type HpcRequest = AdminRequest | (JobRequest & { readonly pid: number; readonly uid: number });

const PAGE_BYTES = 4096;
/** The maximum length of a value, except in `mignodes`, which takes long bit lists and lists of names. */
const MAX_VALUE_LENGTH = 256;
const TICK_MS = 10;
/** What an ordinary process would show in the other files of a job. */
const AT_HOME = { where: 0, goingTo: undefined, moves: 0, mask: NO_MASK, hints: [] };

/** Returns every file below /run/hpc. */
export function hpcFiles({ settings, speed, version, nodes, jobs, processes = [], guests }: HpcFacts): HpcFile[] {
  const number = nodes.find(({ self }) => self)?.number ?? 0;
  return [
    ...adminFiles(settings, speed, number, version),
    ...decayFiles(),
    ...nodeFiles(nodes, settings.yard, settings),
    ...jobs.flatMap(jobFiles),
    ...processes.flatMap(processFiles),
    ...guests.flatMap(guestFiles),
  ];
}

/**
 * Parses a value that was written to a file.
 * @throws PlumpError PLUMP_USAGE if the value is invalid or the file is read-only
 */
export function hpcRequest(path: string, value: string, { jobs, processes = [], nodes }: HpcFacts): HpcRequest {
  const [directory = '', name = ''] = path.split('/');
  if (value.length > MAX_VALUE_LENGTH && name !== 'mignodes')
    throw new PlumpError('PLUMP_USAGE', `the value is longer than ${MAX_VALUE_LENGTH} characters`);
  if (directory === 'admin') return adminRequest(name, value);
  if (directory === 'decay') {
    const request = decayRequest(name, value, jobs);
    return { ...request, uid: 0 };
  }
  const isNamed = ({ pid }: HpcProcess) => `${pid}` === directory;
  const plain = processes.find(isNamed);
  const job = jobs.find(isNamed) ?? (plain && { ...plain, ...AT_HOME });
  if (job === undefined) throw new PlumpError('PLUMP_USAGE', `${path} is read-only`);
  return { ...jobRequest(name, value, job, nodes), pid: job.pid, uid: job.uid };
}

/** Returns the files of remote/PID/. As in /proc, the units are pages and hundredths of a second. */
function guestFiles({ pid, home, homeName, homePid, uid, command, memoryBytes, cpuMs }: HpcGuest): HpcFile[] {
  return filesIn(`remote/${pid}`, {
    from: home,
    identity: `home=${homeName} pid=${homePid} uid=${uid} command=${withoutControls(command).slice(0, 256)}`,
    statm: Math.round(memoryBytes / PAGE_BYTES),
    stats: Math.round(cpuMs / TICK_MS),
  });
}
