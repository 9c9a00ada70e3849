// Chooses the members that a Slurm job may use, from its size, -w and -x.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { runDefaultsOf } from '../../../common/cli/run-defaults.ts';
import type { Io } from '../../../common/cli/verb.ts';
import { findNode, nodesCalled } from '../../../common/model/member/find-node.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { maxJobMemoryMB } from '../../../common/model/member/memory-reserve.ts';
import { forwardOptions } from '../forward-options.ts';
import { listOf, usage } from './getopt.ts';
import { expandHostList } from './host-list.ts';
import type { JobNeeds } from './job-needs.ts';
import type { SbatchOptions } from './sbatch-options.ts';

/** Returns the options of `plumpos run`. @throws PlumpError PLUMP_USAGE if no member could ever take the job */
export function runOptionsFor(needs: JobNeeds, options: SbatchOptions, members: readonly NodeView[]): string[] {
  const isAtHome = options.home !== undefined;
  if (isAtHome && options.nodelist !== undefined) throw usage('--home and --nodelist exclude each other');
  const only = isAtHome
    ? members.filter(({ self }) => self)
    : listOf(options.nodelist)?.map((name) => findNode(members, name));
  const excluded = expandHostList(options.exclude ?? '');
  const not = excluded.flatMap((name) => nodesCalled(members, name));
  // A member that is off may return, so the job waits for it.
  const allowed = (only ?? members).filter((member) => member.state !== 'incompatible' && !not.includes(member));
  if (!allowed.some((member) => fits(needs, member))) throw tooLarge(needs, options, allowed);
  return [
    `--cores=${options.exclusive === undefined ? needs.cpus : 'all'}`,
    ...(needs.memoryMB === undefined ? [] : [`--mem=${needs.memoryMB}M`]),
    ...(options.nodelist === undefined ? [] : [`--only=${options.nodelist}`]),
    ...(isAtHome ? ['--home'] : []),
    ...(options.nomig === undefined ? [] : ['--nomig']),
    ...forwardOptions(options.forward === undefined ? [] : [options.forward]),
    ...(excluded.length === 0 ? [] : [`--not=${excluded.join(',')}`]),
  ];
}

/** A job file often names the nodes of another site. The names stay excluded, in case such a PC joins. */
export function unknownExclusions({ exclude = '' }: SbatchOptions, members: readonly NodeView[]): string[] {
  return expandHostList(exclude).filter((name) => nodesCalled(members, name).length === 0);
}

/**
 * Returns the name of home, if the job fits there and the user has not kept it from there: with -w or -x, or with the
 * defaults of `plumpos run` in its environment or directory.
 */
export function usableHome(
  needs: JobNeeds,
  options: SbatchOptions,
  members: readonly NodeView[],
  job: Pick<Io, 'env' | 'cwd'>,
): string | undefined {
  const home = members.find(({ self }) => self);
  if (home === undefined || (options.nodelist ?? options.home) !== undefined || !fits(needs, home)) return undefined;
  const configured = configuredDefaults(job.cwd);
  const namesHome = (option: string, given?: string) => {
    const list = given ?? (job.env[`PLUMPOS_${option.toUpperCase()}`] || configured.get(option));
    return list ? expandHostList(list).some((name) => nodesCalled(members, name).includes(home)) : undefined;
  };
  const isAllowed = namesHome('on') !== false && namesHome('only') !== false && !namesHome('not', options.exclude);
  return isAllowed ? home.name : undefined;
}

function configuredDefaults(directory: string): Map<string, string> {
  try {
    const records = runDefaultsOf(readFileSync(path.join(directory, 'plumpos.config.json'))).split('\0');
    return new Map(records.map((record) => [record.replace(/=.*/s, ''), record.replace(/^[^=]*=/, '')]));
  } catch {
    return new Map();
  }
}

function fits({ cpus, memoryMB = 0 }: JobNeeds, member: NodeView): boolean {
  return member.cpus >= cpus && maxJobMemoryMB(member.memoryMB) >= memoryMB;
}

function sizeText(cpus: number, memoryMB: number | undefined): string {
  return `${cpus} ${cpus === 1 ? 'CPU' : 'CPUs'}${memoryMB === undefined ? '' : ` and ${memoryMB} MB for jobs`}`;
}

function tooLarge(needs: JobNeeds, { mincpus }: SbatchOptions, allowed: readonly NodeView[]): Error {
  const { tasks, cpusPerTask, cpus, memoryMB } = needs;
  const problem = `Requested node configuration is not available: a job runs on one PC, and none that it may use has ${sizeText(cpus, memoryMB)}`;
  const fitting = (member: NodeView) => Math.min(cpus, member.cpus);
  const [largest] = allowed.toSorted((a, b) => fitting(b) - fitting(a) || b.memoryMB - a.memoryMB);
  if (largest === undefined) return usage(problem);
  const maxMB = Math.floor(maxJobMemoryMB(largest.memoryMB));
  const fewerTasks = Math.min(tasks, largest.cpus);
  const smaller = [
    ...(fewerTasks < tasks ? [`--ntasks=${fewerTasks}`] : []),
    ...(cpus > largest.cpus && tasks * cpusPerTask > largest.cpus
      ? [`--cpus-per-task=${Math.floor(largest.cpus / fewerTasks)}`]
      : []),
    ...(Number(mincpus) > largest.cpus ? [`--mincpus=${largest.cpus}`] : []),
    // The system of a real PC needs more than the fixed reserve.
    ...((memoryMB ?? 0) > maxMB ? [`--mem=${Math.floor(Math.min(0.9 * maxMB, largest.freeMB ?? maxMB))}M`] : []),
  ];
  return usage(
    `${problem}. The largest is ${largest.name}, with ${sizeText(largest.cpus, maxMB)}. ` +
      `Options on the command line override those in the file: ${smaller.join(' ')}`,
  );
}
