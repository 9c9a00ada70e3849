// Starts, migrates and inspects the soak jobs on a lab head, using the programs in test/fixtures/soak.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { CheckpointView } from '#runtime/common/model/job/checkpoint.ts';
import type { JobView } from '#runtime/common/model/job/job.ts';
import type { AgentAnswer } from '../../helpers/lab/agent-lines.ts';
import type { LabUnderTest } from '../../helpers/lab/lab.ts';
import type { JobPlan } from './kinds.ts';
import { type MoveResult, moveResult } from './move-result.ts';
import type { Output } from './verdict.ts';

const fixtures = path.resolve(import.meta.dirname, '../../fixtures/soak');
const USER = 'alice';
/** Separates the files of a job in the output of one command. */
const SEPARATOR = '\u001C';

/** Controls jobs as the ordinary user alice. While the head is off, its methods return what an idle head would. */
export class JobsOnHead {
  readonly #lab: LabUnderTest;
  readonly #home: string;
  readonly #tickSeconds: number;

  constructor(lab: LabUnderTest, home: string, tickSeconds: number) {
    this.#lab = lab;
    this.#home = home;
    this.#tickSeconds = tickSeconds;
  }

  /** Copies the job programs to the head and compiles the C one. @throws if the head is off */
  async prepare(): Promise<void> {
    const file = (name: string) =>
      `base64 -d >${name} <<'END'\n${readFileSync(path.join(fixtures, name)).toString('base64')}\nEND`;
    const files = readdirSync(fixtures).map(file);
    // An interrupted run may have left jobs in a lab that stays up.
    const script = [
      'fuser -sk soak/*/ || true',
      'set -e',
      'rm -rf soak',
      'mkdir soak',
      'cd soak',
      ...files,
      'gcc -O -pthread -o busy busy.c',
    ];
    const { status, stderr } = await this.#lab.as(this.#home, USER, script.join('\n'));
    if (status !== 0) throw new Error(`cannot install the soak programs on ${this.#home}: ${stderr}`);
  }

  /** Runs a job until it has ended. @param checkpointSeconds the interval of its checkpoints, if it has any */
  async run({ id, kind, ticks, where }: JobPlan, checkpointSeconds?: number): Promise<void> {
    const options = checkpointSeconds === undefined ? where : `${where} --checkpoint ${checkpointSeconds}`;
    await this.#sh(`TICK=${this.#tickSeconds} sh job.sh ${id} ${kind} ${ticks} ${options} >/dev/null 2>&1`);
  }

  /** Returns the jobs by the ids of their plans. */
  async jobs(): Promise<ReadonlyMap<string, JobView>> {
    return new Map((await this.#list<JobView>('/v1/jobs')).map((view) => [view.argv.at(-1) ?? '', view]));
  }

  async hasCheckpoint(jobId: string): Promise<boolean> {
    return (await this.#list<CheckpointView>('/v1/checkpoints')).some(({ id, taken }) => id === jobId && taken);
  }

  /** Most of the soak's programs exit with other statuses than 0, so their checkpoints stay. */
  async removeCheckpoint(id: string): Promise<void> {
    await this.#ask('/v1/checkpoints/remove', { id });
  }

  async migrate(pid: number, to: string): Promise<MoveResult> {
    return moveResult(await this.#ask('/v1/jobs/migrate', { pid, to: to === this.#home ? 'home' : to }));
  }

  /** Returns a text that changes whenever the job writes. */
  progress({ id }: JobPlan): Promise<string> {
    return this.#sh(`stat -c %s ${id}/out ${id}/seen`);
  }

  /** Reads a job's status, output and file. */
  async output({ id }: JobPlan): Promise<Output> {
    const text = await this.#sh(`cd ${id} && for f in status out err seen; do cat $f; printf '${SEPARATOR}'; done`);
    const [status = [], out = [], err = [], seen = []] = text.split(SEPARATOR).map(linesOf);
    return { status: status.length === 0 ? undefined : Number(status[0]), out, err, seen };
  }

  /** Returns the job's directory as a tar archive. */
  async archive({ id }: JobPlan): Promise<Buffer> {
    return Buffer.from(await this.#sh(`tar -c ${id} | base64`), 'base64');
  }

  /** Kills the job's deputy and partners if they still run, and removes its directory. */
  async remove({ id }: JobPlan): Promise<void> {
    await this.#sh(`[ -e ${id}/status ] || fuser -sk ${id}; rm -rf ${id}`);
  }

  async #list<T>(route: string): Promise<readonly T[]> {
    const { status, body } = await this.#ask(route);
    return status === 200 ? (body as T[]) : [];
  }

  #ask(route: string, body?: unknown): Promise<AgentAnswer> {
    return this.#lab.ask(this.#home, route, { user: USER, body }).catch(() => ({ status: 0, body: undefined }));
  }

  async #sh(script: string): Promise<string> {
    return (await this.#lab.as(this.#home, USER, `cd soak || exit; ${script}`)).stdout;
  }
}

function linesOf(text: string): string[] {
  return text === '' ? [] : text.replace(/\n$/, '').split('\n');
}
