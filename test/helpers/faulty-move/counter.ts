import { migrate } from '../jobs-room.ts';
import type { Ended, LabUnderTest } from '../lab.ts';
import { jobsOf } from '../loops.ts';
import type { Trial } from './trial.ts';
import type { Outcome } from './verdict.ts';

/** Each counts to its output and to a file until it is told to end; the second has a lock on that file. */
const SHELL = `sh -c 'i=0; until [ -e go ]; do i=$((i+1)); echo $i; echo $i >>count; sleep 1; done; exit 7'`;
const WITH_LOCK = `use Fcntl;
open my $file, '>>', 'count' or die $!;
fcntl $file, F_SETLKW, my $whole = pack('s x30', F_WRLCK) or die $!;
for (my $number = 1; !-e 'go'; $number++) {
    syswrite $_, "$number\\n" or die $! for *STDOUT, $file;
    sleep 1;
}
exit 7;
`;
const START_SECONDS = 180;
/** Longer than a host may be silent. */
const FATE_SECONDS = 300;
/** Enough to see that it counts. */
const COUNTS_ON = 2;

/** A job of alice's at the head that counts, in a folder of its own. */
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

  /** Starts it on n1; every second one comes there by a move, as what was restored has more around it. @param index among those of its round */
  static async start(lab: LabUnderTest, trial: Trial, index: number): Promise<Counter> {
    const name = `trial${index}`;
    const where = index % 2 === 0 ? '--on n1' : '--home';
    const program = trial.locks ? 'perl counts.pl' : SHELL;
    const folder = `rm -rf ${name}; mkdir ${name}; cd ${name}; cat >counts.pl <<'END'\n${WITH_LOCK}END\n`;
    const end = lab.as('head', 'alice', `${folder} plumpos run ${where} ${trial.options ?? ''} -- ${program} ${name}`);
    // Nobody may be waiting for it when the room is taken away.
    end.catch(() => {});
    const look = async () => (await jobsOf(lab)).find(({ argv, state }) => state === 'running' && argv.includes(name));
    const job = await lab.poll(look, (seen) => seen !== undefined, START_SECONDS);
    if (job === undefined) throw new Error('the job does not start');
    // A program that is only being loaded has no lock yet.
    const counts = () => lab.as('head', 'alice', `cat ${name}/count`);
    await lab.until(counts, ({ stdout }) => stdout !== '', START_SECONDS);
    if (job.host !== 'n1') {
      const { status, stderr } = await migrate(lab, job.pid, 'n1');
      if (status !== 0) throw new Error(`the job does not come to n1: ${stderr}`);
    }
    return new Counter(lab, trial, { name, pid: job.pid, end });
  }

  /** The numbers in its file. */
  async written(): Promise<readonly number[]> {
    return numbers((await this.#sh('cat count')).stdout);
  }

  /** Lets it count on, where it may, and tells it to end. */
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
