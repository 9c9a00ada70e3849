// Says how a sweep was shared among the members, from its job log.
import type { Head } from '../heads-lab.ts';

interface LoggedJob {
  readonly host: string;
  readonly startS: number;
  readonly endS: number;
}

/**
 * Describes each member: the jobs that ended there, the most that ran at once, the moves to it, and its idle tail,
 * which is the time from its last job's end to that of the sweep.
 * @param members home comes first
 * @param targets the name of the target of each move
 */
export function memberShares(joblog: string, members: readonly Head[], targets: readonly string[]): string[] {
  const jobs = joblog.trim().split('\n').slice(1).map(parseLine);
  const startS = Math.min(...jobs.map((job) => job.startS));
  const lastEndS = (some: readonly LoggedJob[]) => Math.max(startS, ...some.map(({ endS }) => endS));
  return members.map(({ name, address }, k) => {
    // GNU parallel logs a host by its address, and home as a colon.
    const own = jobs.filter(({ host }) => [name, k === 0 ? ':' : address].includes(host));
    const runningAt = (atS: number) => own.filter((job) => job.startS <= atS && atS < job.endS).length;
    const most = Math.max(0, ...own.map((job) => runningAt(job.startS)));
    const moves = targets.filter((target) => target === name).length;
    const tailS = lastEndS(jobs) - lastEndS(own);
    return `${own.length} jobs, at most ${most} at once, ${moves} moves, idle tail ${tailS.toFixed(1)} s`;
  });
}

function parseLine(line: string): LoggedJob {
  const [, host = '', start, runtime] = line.split('\t');
  return { host, startS: Number(start), endS: Number(start) + Number(runtime) };
}
