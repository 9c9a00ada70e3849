// Starts, migrates and inspects the soak jobs on a lab head, using the programs in test/fixtures/soak.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import type { CheckpointView } from '#runtime/model/checkpoint.ts';
import type { JobView } from '#runtime/model/job.ts';
import type { LabUnderTest } from '../../helpers/lab.ts';
import type { JobPlan } from './kinds.ts';
import { type MoveResult, moveResult } from './move-result.ts';
import type { Outcome } from './verdict.ts';

const fixtures = path.resolve(import.meta.dirname, '../../fixtures/soak');
const PROGRAMS = ['job.sh', 'count.pl', 'count.py', 'count.js', 'threads.c', 'look.py'];
const USER = 'alice';
const DIRECTORY = `/home/${USER}/soak`;

/** A snapshot of the jobs at home. */
export interface JobsSnapshot {
  /** Undefined if the agent did not answer. */
  readonly jobs: readonly JobView[] | undefined;
  /** The ids of the jobs that have a checkpoint. */
  readonly saved?: readonly string[];
  /** The deputies' PIDs by plan id. */
  readonly pids: Readonly<Record<string, number>>;
  /** The plan ids of the jobs that have ended. */
  readonly ended: ReadonlySet<string>;
}

/** Controls jobs as the ordinary user alice. */
export class JobsOnHead {
  readonly #lab: LabUnderTest;
  readonly #home: string;
  readonly #signal: AbortSignal;

  constructor(lab: LabUnderTest, home: string, signal: AbortSignal) {
    this.#lab = lab;
    this.#home = home;
    this.#signal = signal;
  }

  /** Copies the job programs to the head and compiles the C one. */
  async prepare(): Promise<void> {
    const file = (name: string) =>
      `base64 -d >${name} <<'END'\n${readFileSync(path.join(fixtures, name)).toString('base64')}\nEND`;
    const script = ['rm -rf soak', 'mkdir soak', 'cd soak', ...PROGRAMS.map(file), 'gcc -pthread -o threads threads.c'];
    await this.#exec(['su', USER, '-s', '/bin/sh', '-c', `cd; set -e; ${script.join('\n')}`]);
  }

  /** @param checkpointSeconds the interval of the job's checkpoints, if it has any */
  async start({ id, kind, ticks, where }: JobPlan, checkpointSeconds?: number): Promise<void> {
    const args = [id, kind, `${ticks}`, where, checkpointSeconds ?? ''].join(' ');
    const script = `cd ${DIRECTORY}; setsid sh job.sh ${args} </dev/null >/dev/null 2>&1 &`;
    await this.#exec(['su', USER, '-s', '/bin/sh', '-c', script]);
  }

  async snapshot(): Promise<JobsSnapshot> {
    const { jobs, checkpoints, pids, status } = JSON.parse(await this.#exec(['python3', `${DIRECTORY}/look.py`])) as {
      jobs: JobView[] | null;
      checkpoints: CheckpointView[] | null;
      pids: Record<string, string>;
      status: Record<string, string>;
    };
    return {
      jobs: jobs ?? undefined,
      saved: (checkpoints ?? []).flatMap(({ id, taken }) => (taken === undefined ? [] : [id])),
      pids: Object.fromEntries(Object.entries(pids).map(([id, pid]) => [id, Number(pid)])),
      ended: new Set(Object.keys(status)),
    };
  }

  /** Reads a job's status, output and file. */
  async outcome(id: string): Promise<Omit<Outcome, 'killedHosts'>> {
    const all = JSON.parse(await this.#exec(['python3', `${DIRECTORY}/look.py`, id])) as Record<
      string,
      Record<'status' | 'out' | 'err' | 'seen', string | null>
    >;
    const lines = (text: string | null | undefined) => (text ? text.split('\n') : []);
    const found = all[id];
    const status = found?.status ? Number(found.status) : undefined;
    return { status, out: lines(found?.out), err: lines(found?.err), seen: lines(found?.seen) };
  }

  /** The soak's programs exit with other statuses than 0, so their checkpoints stay. */
  async removeCheckpoint(id: string): Promise<void> {
    await this.#lab.exec(this.#home, ['plumpos', 'checkpoint', '--remove', id], this.#signal);
  }

  async migrate(pid: number, to: string): Promise<MoveResult> {
    const command = ['su', USER, '-c', `plumpos migrate ${pid} ${to} --json`];
    return moveResult(await this.#lab.exec(this.#home, command, this.#signal));
  }

  async #exec(command: readonly string[]): Promise<string> {
    const run = await this.#lab.exec(this.#home, command, this.#signal);
    if (run.status !== 0) throw new Error(`${command.slice(0, 2).join(' ')} on ${this.#home}: ${run.stderr}`);
    return run.stdout;
  }
}
