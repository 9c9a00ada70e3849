// Decides whether this member switches itself off or reboots when another member asks for it.
import { textOf } from '../../../common/base/byte-text.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import type { GuestRef, GuestView } from '../../../common/model/job/guest.ts';
import type { SweepReport } from '../../../common/model/job/job.ts';
import { isLiving, type NodeView } from '../../../common/model/member/member.ts';
import type { PowerAction, PowerOps, Risk, SwitchReport } from '../../../common/model/member/power.ts';
import { summaryOf } from '../../../common/model/obstacles/refusal.ts';

/** What would be gone with this node's RAM, apart from its guests. */
export interface Belongings {
  /** The commands of its own jobs, as bytes. */
  readonly jobs: readonly string[];
  readonly checkpoints: number;
  readonly hasScratchFiles: boolean;
}

type PowerGuest = Pick<GuestView, 'ref' | 'state' | 'command'>;

export interface NodePowerDeps {
  readonly clock: Clock;
  members(): readonly NodeView[];
  belongings(): Belongings;
  /** Lists the jobs of other homes that are on this node. */
  guests(): Promise<readonly PowerGuest[]>;
  /** Returns why a running guest cannot move to any member. */
  cantmove(ref: GuestRef): Promise<readonly string[]>;
  expel(): Promise<SweepReport>;
  risks(): Promise<readonly Risk[]>;
  /** Asks init to shut down. */
  shutDown(action: PowerAction): Promise<unknown>;
  publish(type: string, text: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** The hold ends by itself, because the member that asked for it may fail before its next call. */
const HOLD_MS = 60_000;
/** A guest that has migrated or ended stays until its home has discarded it. */
const DISCARD_WAIT = { intervalMs: 200, timeoutMs: 10_000 } as const;
/** Lets the response leave before the shutdown closes the connections. */
const SHUTDOWN_DELAY_MS = 1000;
const MAX_JOBS_LISTED = 10;

export class NodePower {
  readonly #deps: NodePowerDeps;
  #heldUntil = Number.NEGATIVE_INFINITY;
  /** The switch that is under way or accepted. A repeated call gets the same answer. */
  #switch: { readonly action: PowerAction; readonly report: Promise<SwitchReport> } | undefined;

  constructor(deps: NodePowerDeps) {
    this.#deps = deps;
  }

  /** Why this node takes no guests now. */
  get unfit(): string | undefined {
    return this.#switch !== undefined || this.#deps.clock.now() < this.#heldUntil ? 'is about to shut down' : undefined;
  }

  /** Returns the operations for the member with this overlay address. */
  opsFor(sender: string): PowerOps {
    return {
      powerShow: async () => {
        this.#refuseOnHead();
        return { losses: lossesOf(this.#deps.belongings()), risks: await this.#deps.risks() };
      },
      powerGuests: async () => {
        this.#refuseOnHead();
        return await this.#stuckGuests();
      },
      powerHold: async () => {
        this.#refuseOnHead();
        this.#heldUntil = this.#deps.clock.now() + HOLD_MS;
      },
      powerSwitch: async (action, force) => {
        this.#refuseOnHead();
        this.#switch ??= { action, report: this.#attempt(action, force, sender) };
        if (this.#switch.action === action) return await this.#switch.report;
        throw new PlumpError('PLUMP_BUSY', `'plumpos ${this.#switch.action}' is under way there`);
      },
    };
  }

  #refuseOnHead(): void {
    if (this.#deps.members().find(({ self }) => self)?.kind !== 'node')
      throw new PlumpError('PLUMP_DENIED', 'it is a head, and only its owner can shut it down');
  }

  async #attempt(action: PowerAction, force: boolean, sender: string): Promise<SwitchReport> {
    const { clock, belongings, guests, expel } = this.#deps;
    let isAccepted = false;
    try {
      const { moved, stayed } = await expel();
      const hasStayed = (id: string) => stayed.some((job) => job.id === id);
      await pollUntil(async () => (await guests()).every(({ ref }) => hasStayed(ref.id)), { clock, ...DISCARD_WAIT });
      const losses = [...this.#guestLosses(await guests(), stayed), ...lossesOf(belongings())];
      isAccepted = force || losses.length === 0;
      if (isAccepted) this.#shutDown(action, this.#nameOf(sender));
      return { isAccepted, moved, losses };
    } finally {
      if (!isAccepted) this.#release();
    }
  }

  /** A guest that is on its way here or away is judged only by the real attempt. */
  async #stuckGuests(): Promise<string[]> {
    const examined = (await this.#deps.guests()).map(async (guest) => {
      const reasons = await this.#reasonsToStay(guest);
      return reasons.length === 0 ? [] : [{ ...guest, id: guest.ref.id, reason: reasons.join('; ') }];
    });
    const stuck = (await Promise.all(examined)).flat();
    return this.#guestLosses(stuck, stuck);
  }

  /** Only its home can move a guest or collect its result. */
  async #reasonsToStay({ ref, state }: PowerGuest): Promise<readonly string[]> {
    const home = this.#deps.members().find(({ overlay }) => overlay === ref.home);
    if (home === undefined || !isLiving(home)) return [`${this.#nameOf(ref.home)} does not answer`];
    return state === 'running' ? await this.#deps.cantmove(ref) : [];
  }

  #shutDown(action: PowerAction, by: string): void {
    const { clock, publish, shutDown } = this.#deps;
    publish(`power.${action}`, `${by} requested ${action}`, { by });
    const onFailure = (error: unknown) => {
      publish('power.failed', `cannot shut down: ${messageOf(error)}`);
      this.#release();
    };
    clock.after(SHUTDOWN_DELAY_MS, () => void shutDown(action).catch(onFailure));
  }

  #release(): void {
    this.#switch = undefined;
    this.#heldUntil = Number.NEGATIVE_INFINITY;
  }

  #guestLosses(guests: readonly PowerGuest[], stayed: SweepReport['stayed']): string[] {
    const listed = guests.slice(0, MAX_JOBS_LISTED).map(({ ref, state, command }) => {
      const otherwise = state === 'over' ? 'its home has not collected its result' : 'it has not left';
      const refusal = stayed.find(({ id }) => id === ref.id);
      const reason = summaryOf(refusal?.obstacles ?? []) || (refusal?.reason ?? otherwise);
      return `the job ${quoted(command)} of ${this.#nameOf(ref.home)} (${reason.slice(0, 500)})`;
    });
    return [...listed, ...counted(guests.length - listed.length, 'more guest')];
  }

  #nameOf(member: string): string {
    return this.#deps.members().find(({ overlay }) => overlay === member)?.name ?? member;
  }
}

function lossesOf({ jobs, checkpoints, hasScratchFiles }: Belongings): string[] {
  const names = [...jobs.slice(0, MAX_JOBS_LISTED).map(quoted), ...(jobs.length > MAX_JOBS_LISTED ? ['…'] : [])];
  return [
    ...counted(jobs.length, 'job').map((text) => `${text} of its own (${names.join(', ')})`),
    ...counted(checkpoints, 'checkpoint'),
    ...(hasScratchFiles ? ['the files in its scratch directory'] : []),
  ];
}

function quoted(command: string): string {
  return `'${textOf(command).slice(0, 60)}'`;
}

function counted(count: number, noun: string): string[] {
  return count === 0 ? [] : [`${count} ${noun}${count === 1 ? '' : 's'}`];
}
