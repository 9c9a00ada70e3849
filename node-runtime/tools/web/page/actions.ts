// What a user can do to jobs and members. The map's drag and the menus call the same functions.
import { messageOf } from '../../../common/base/errors.ts';
import type { MoveReport } from '../../../common/model/job/job.ts';
import type { ControlRequest, ControlResult } from '../../../common/model/member/member-control.ts';
import type { PowerRequest, PowerResult, WakeRequest, WakeTarget } from '../../../common/model/member/power.ts';
import type { RunRow, Snapshot, SweepAction } from '../wire.ts';
import { download, post } from './api.ts';
import { countText, millisecondsText, sentence } from './format.ts';

/** The outcome of the last action. */
export interface Notice {
  readonly kind: 'busy' | 'done' | 'failed';
  readonly text: string;
}

/** The open dialog: the details of the job with this PID, the form that starts a job, or the power switches. */
export type DialogName = number | 'start' | 'power' | undefined;

/** The properties of every view. */
export interface ViewProps {
  readonly snapshot: Snapshot;
  readonly actions: Actions;
}

const SIGNAL_TEXTS = {
  SIGSTOP: ['stop', 'is stopped'],
  SIGCONT: ['continue', 'continues'],
  SIGTERM: ['kill', 'was told to end'],
  SIGKILL: ['kill', 'was killed'],
} as const;
const SWEEP_OUTCOMES = {
  pause: 'is paused. Its running jobs finish',
  continue: 'continues',
  throttle: 'has the new limit',
  kill: 'has ended, and counts as failed',
  retry: 'runs its failed and missing jobs again',
} as const;
const MAX_FAILURES_SHOWN = 3;

export const POWER_WORDS = {
  off: { button: 'Switch off', doing: 'Switching off', risk: 'will need its power button' },
  reboot: { button: 'Reboot', doing: 'Rebooting', risk: 'may not come back' },
} as const;

/** No action rejects: each reports its outcome as a notice. */
export class Actions {
  readonly notify: (notice: Notice | undefined) => void;
  readonly open: (dialog: DialogName) => void;

  constructor(notify: Actions['notify'], open: Actions['open']) {
    this.notify = notify;
    this.open = open;
  }

  /** @param to a member's id, `home` or `best` */
  migrate(pid: number, to: string): void {
    this.notify({ kind: 'busy', text: `Moving job ${pid}…` });
    void this.#run(`move job ${pid}`, async () => {
      const { from, to: host, frozenMs } = await post<MoveReport>('jobs/migrate', { pid, to });
      return `Job ${pid} moved from ${from} to ${host}. It was frozen for ${millisecondsText(frozenMs)}.`;
    });
  }

  signal(pid: number, signal: keyof typeof SIGNAL_TEXTS): void {
    const [verb, outcome] = SIGNAL_TEXTS[signal];
    void this.#run(`${verb} job ${pid}`, () =>
      post('jobs/signal', { pid, signal }).then(() => `Job ${pid} ${outcome}.`),
    );
  }

  lock(pid: number, locked: boolean): void {
    const verb = locked ? 'lock' : 'unlock';
    void this.#run(`${verb} job ${pid}`, () =>
      post('jobs/lock', { pid, locked }).then(() => `Job ${pid} is ${verb}ed.`),
    );
  }

  renice(pid: number, nice: number): void {
    const done = `Job ${pid} has the nice value ${nice}.`;
    void this.#run(`renice job ${pid}`, () => post('jobs/nice', { pid, nice }).then(() => done));
  }

  start(form: unknown): Promise<boolean> {
    this.notify({ kind: 'busy', text: 'Starting the job…' });
    return this.#run('start the job', async () => {
      const { pid } = await post<RunRow>('jobs/start', form);
      this.open(pid);
      return `Job ${pid} was submitted.`;
    });
  }

  steerSweep(number: number, { action, ...values }: SweepAction): Promise<boolean> {
    const what = 'job' in values ? `job ${values.job} of sweep ${number}` : `sweep ${number}`;
    if (action === 'kill') this.notify({ kind: 'busy', text: `Ending ${what}…` });
    return this.#run(`${action} ${what}`, () =>
      post<{ said: string }>(`sweeps/${action}`, { number, ...values }).then(({ said }) =>
        sentence(said || `${what} ${SWEEP_OUTCOMES[action]}`),
      ),
    );
  }

  /** @param what the change in the words of `plumpos ctl` */
  control(what: string, request: ControlRequest): void {
    this.notify({ kind: 'busy', text: `Applying ${what}…` });
    void this.#run(`apply ${what} everywhere`, async () => {
      const results = await post<ControlResult[]>('members/ctl', request);
      const failures = results.flatMap(({ name, error, report }) => [
        ...(error === undefined ? [] : [`${name}: ${error}`]),
        ...(report?.stayed.map(({ reason }) => `a job of ${name} stays: ${reason}`) ?? []),
      ]);
      const applied = results.filter(({ error }) => error === undefined);
      const where = applied.length === 1 ? applied[0]?.name : countText(applied.length, 'member');
      const moved = results.reduce((sum, { report }) => sum + (report?.moved ?? 0), 0);
      const done = `Applied ${what} on ${where}${request.sweep ? `: ${countText(moved, 'job')} moved` : ''}.`;
      if (failures.length === 0) return done;
      const text = `${applied.length > 0 ? `${done} Failed` : `Cannot apply ${what}`}: `;
      return { kind: 'failed', text: `${text}${failuresText(failures)}` };
    });
  }

  /** Returns the results of a dry run, or undefined if it failed. */
  async previewPower(request: PowerRequest): Promise<readonly PowerResult[] | undefined> {
    this.notify({ kind: 'busy', text: 'Asking the nodes…' });
    try {
      const results = await post<PowerResult[]>('members/power', { ...request, dryRun: true });
      this.notify(undefined);
      return results;
    } catch (error) {
      this.notify({ kind: 'failed', text: `Cannot ask the nodes: ${messageOf(error)}` });
      return undefined;
    }
  }

  power(request: PowerRequest): void {
    const { button, doing } = POWER_WORDS[request.action];
    this.notify({ kind: 'busy', text: 'Sending the guests away…' });
    void this.#run(button.toLowerCase(), async () => {
      const results = await post<PowerResult[]>('members/power', request);
      const failures = results.flatMap(({ name, error }) =>
        error === undefined ? [] : [`${name} stays on: ${error}`],
      );
      const accepted = results.length - failures.length;
      const done = accepted === 0 ? '' : `${doing} ${countText(accepted, 'node')}.`;
      return failures.length === 0 ? done : { kind: 'failed', text: `${done} ${failuresText(failures)}`.trim() };
    });
  }

  wake(request: WakeRequest): void {
    void this.#run('wake the nodes', async () => {
      const nodes = await post<WakeTarget[]>('members/wake', request);
      return `Sent Wake-on-LAN packets to ${countText(nodes.length, 'node')}.`;
    });
  }

  mark(text: string): Promise<boolean> {
    return this.#run('add the mark', () => post('history/marks', { text }).then(() => 'The mark was added.'));
  }

  save(path: string, name: string): void {
    void this.#run('export the history', () => download(path, name).then(() => `Exported ${name}.`));
  }

  async #run(what: string, action: () => Promise<string | Notice>): Promise<boolean> {
    try {
      const outcome = await action();
      this.notify(typeof outcome === 'string' ? { kind: 'done', text: outcome } : outcome);
      return true;
    } catch (error) {
      this.notify({ kind: 'failed', text: `Cannot ${what}: ${messageOf(error)}` });
      return false;
    }
  }
}

function failuresText(failures: readonly string[]): string {
  const more = failures.length > MAX_FAILURES_SHOWN ? `; and ${failures.length - MAX_FAILURES_SHOWN} more` : '';
  return `${failures.slice(0, MAX_FAILURES_SHOWN).join('; ')}${more}`;
}
