// A job that counts to its stdout and to a file, so that lost or duplicated work is visible after a fault.

import { migrate } from '../../lab/jobs-room.ts';
import type { Ended, LabUnderTest } from '../../lab/lab.ts';
import { jobsOf } from '../../policy/loops.ts';
import type { Trial } from './trial.ts';
import type { Outcome } from './verdict.ts';

/**
 * Both programs count every TICK seconds until the file `go` exists. The second also holds a lock on its output file, and
 * enough memory for a round of pre-copy.
 */
const SHELL = `sh -c 'i=0; until [ -e go ]; do i=$((i+1)); echo $i; echo $i >>count; sleep $TICK; done; exit 7'`;
const WITH_LOCK = `use Fcntl;
open my $file, '>>', 'count' or die $!;
fcntl $file, F_SETLKW, my $whole = pack('s x30', F_WRLCK) or die $!;
my $memory = 'x';
$memory x= 6_000_000;
for (my $number = 1; !-e 'go'; $number++) {
    syswrite $_, "$number\\n" or die $! for *STDOUT, $file;
    select undef, undef, undef, $ENV{TICK};
}
exit 7;
`;
const START_SECONDS = 180;
/** Longer than the time for which a host may be silent. */
const FATE_SECONDS = 300;
/** This many further numbers show that the job is still counting. */
const COUNTS_ON = 2;

/** A counting job that alice starts on the head, in a separate directory. */
export class Counter {
  readonly trial: Trial;
  readonly pid: number;
  readonly #lab: LabUnderTest;
  readonly #name: string;
  readonly #end: Promise<Ended & { readonly written: readonly number[] }>;
  #isOver = false;

  private constructor(lab: LabUnderTest, trial: Trial, { name, pid, end }: Started) {
    this.trial = trial;
    this.pid = pid;
    this.#lab = lab;
    this.#name = name;
    this.#end = end.then(async (ended) => {
      this.#isOver = true;
      return { ...ended, written: await this.written() };
    });
    this.#end.catch(() => {});
  }

  /**
   * Starts the job on n1. Every second job gets there by migration, because a restored job has more state.
   * @param index the position of the job in its round.
   */
  static async start(lab: LabUnderTest, trial: Trial, index: number): Promise<Counter> {
    const name = `trial${index}`;
    const where = index % 2 === 0 ? '--on n1' : '--home';
    const program = trial.locks ? 'perl counts.pl' : SHELL;
    const setup = `rm -rf ${name}; mkdir ${name}; cd ${name}; cat >counts.pl <<'END'\n${WITH_LOCK}END\n`;
    const run = `TICK=${lab.isNative ? 0.1 : 1} plumpos run ${where} ${trial.options ?? ''} -- ${program} ${name}`;
    const end = lab.as('head', 'alice', `${setup} ${run}`);
    // Avoid an unhandled rejection if the lab stops while nothing awaits the job.
    end.catch(() => {});
    const findJob = async () =>
      (await jobsOf(lab)).find(({ argv, state }) => state === 'running' && argv.includes(name));
    const job = await lab.poll(findJob, (seen) => seen !== undefined, START_SECONDS);
    if (job === undefined) throw new Error('the job did not start');
    // Wait for output, because a program that is still loading has no lock yet.
    const counts = () => lab.as('head', 'alice', `cat ${name}/count`);
    await lab.until(counts, ({ stdout }) => stdout !== '', START_SECONDS);
    if (job.host !== 'n1') {
      const { status, stderr } = await migrate(lab, job.pid, 'n1');
      if (status !== 0) throw new Error(`migration of the job to n1 failed: ${stderr}`);
    }
    return new Counter(lab, trial, { name, pid: job.pid, end });
  }

  /** Returns the numbers in the job's file. */
  async written(): Promise<readonly number[]> {
    return numbers((await this.#sh('cat count')).stdout);
  }

  /** Waits for the job to count further if it is expected to survive, and then tells it to exit. */
  async toItsEnd(): Promise<Omit<Outcome, 'late' | 'moved' | 'leftOver'>> {
    const { fate } = this.trial;
    const before = (await this.written()).length;
    const isDecided = (count: number) => this.#isOver || count > before + COUNTS_ON;
    if (fate === 'whole' || (typeof fate === 'object' && 'mayBeLost' in fate))
      await this.#lab.poll(async () => (await this.written()).length, isDecided, FATE_SECONDS);
    await this.#sh('touch go');
    const { status, stdout, stderr, written } = await this.#end;
    return { status, stderr, printed: numbers(stdout), written, ranOn: written.length > before + COUNTS_ON };
  }

  #sh(text: string): Promise<Ended> {
    return this.#lab.as('head', 'alice', `cd ${this.#name}; ${text}`);
  }
}

interface Started {
  readonly name: string;
  readonly pid: number;
  readonly end: Promise<Ended>;
}

function numbers(text: string): number[] {
  return text.split('\n').filter(Boolean).map(Number);
}
