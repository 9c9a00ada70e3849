// The lanes of this host that wait for their next job. See "Lanes" in docs/internals/migration.md.
import { readdirSync, renameSync } from 'node:fs';
import path from 'node:path';
import { messageOf } from '../../../common/base/errors.ts';
import { isNetworkUnused } from '../../job/linux/unused-network.ts';
import { removeFile } from '../../../system/linux/files/remove-file.ts';
import { type GuestRef, type LaneOffer, laneRef, type Reservation } from '../../../common/model/job/guest.ts';
import { CPU_LIST } from '../core/job-mounts.ts';
import { Guest, type HostContext } from '../guest.ts';
import { waitingRecord } from '../core/guest-life.ts';
import type { GuestRecord } from '../core/guest-record.ts';
import { fitsSandbox, prepareSandbox } from './sandbox.ts';

export interface LaneRules {
  /** The most lanes that may wait. */
  readonly maxLanes: number;
  /** Whether this member accepts new guests of the home now. */
  accepts(home: string): boolean;
}

/** A lane is a guest whose job has not arrived. It has no slot and no reservation. */
interface Lane {
  readonly guest: Guest;
  /** The clock time at which it is closed. It is 0 once the closing has begun. */
  until: number;
}

const CHECK_INTERVAL_MS = 500;

export class IdleLanes {
  readonly #context: HostContext;
  readonly #rules: LaneRules;
  /** By the ID of the next job. */
  readonly #lanes = new Map<string, Lane>();
  #isCheckDue = false;

  constructor(context: HostContext, rules: LaneRules) {
    this.#context = context;
    this.#rules = rules;
  }

  guests(): Guest[] {
    return [...this.#lanes.values()].map(({ guest }) => guest);
  }

  /** Closes a lane of the previous agent. @param previous the record of its last job */
  recover(id: string, previous: GuestRecord): void {
    this.#add(new Guest(this.#context, waitingRecord(laneRef(previous.ref.home, { id }), previous)), 0);
  }

  /** Passes the resources of a guest without tasks on to the next job. Returns false if they are not fit for that. */
  keep(ended: Guest, offer: LaneOffer): boolean {
    if (!ended.mayLeaveLane || this.#lanes.size >= this.#rules.maxLanes) return false;
    try {
      if (!isClean(ended)) return false;
      const guest = new Guest(this.#context, waitingRecord(laneRef(ended.ref.home, offer), ended.record), ended.runner);
      ended.cgroup.remove();
      removeTraces(ended);
      // A record in the directory of another job tells the next agent that this is a lane.
      renameSync(ended.paths.folder, guest.paths.folder);
      this.#prepare(guest, offer.keepMs);
      return true;
    } catch (error) {
      this.#context.log.warn('cannot keep a lane', { error: messageOf(error) });
      return false;
    }
  }

  /** Without a sandbox the lane does not fit any job, and the next check closes it. */
  #prepare(guest: Guest, keepMs: number): void {
    this.#add(guest, this.#context.clock.now() + keepMs);
    try {
      prepareSandbox(guest);
    } catch (error) {
      guest.sandboxShape = undefined;
      this.#context.log.warn('cannot prepare a sandbox', { error: messageOf(error) });
    }
  }

  /** Closes the lanes that have this copy's ID or address and that the copy cannot use. Returns undefined if none has. */
  makeWayFor(ref: GuestRef, want: Reservation): Promise<unknown> | undefined {
    const isInWay = ({ guest }: Lane) =>
      guest.ref.id === ref.id || (want.address !== undefined && guest.address === want.address);
    const lanes = [...this.#lanes.values()].filter((lane) => isInWay(lane) && !isFor(lane, ref, want));
    return lanes.length === 0 ? undefined : Promise.all(lanes.map((lane) => this.#close(lane)));
  }

  /** Returns the guest of the lane that waits for this job, if there is one. The caller owns it from then on. */
  take(ref: GuestRef, want: Reservation): Guest | undefined {
    const lane = this.#lanes.get(ref.id);
    if (lane === undefined || !isFor(lane, ref, want)) return undefined;
    this.#lanes.delete(ref.id);
    lane.guest.enterLane(want);
    return lane.guest;
  }

  /** Closes the lane that waits for this copy, if there is one. */
  async discard(ref: GuestRef): Promise<void> {
    const lane = this.#lanes.get(ref.id);
    if (lane?.guest.ref.home === ref.home && ref.generation === 1) await this.#close(lane);
  }

  /** The checks retry those that cannot be closed. */
  async closeAll(): Promise<void> {
    await Promise.allSettled([...this.#lanes.values()].map((lane) => this.#close(lane)));
  }

  #add(guest: Guest, until: number): void {
    this.#lanes.set(guest.ref.id, { guest, until });
    this.#checkLater();
  }

  async #close(lane: Lane): Promise<void> {
    const { guest } = lane;
    lane.until = 0;
    await guest.queue.run(async () => {
      if (this.#lanes.get(guest.ref.id) !== lane) return;
      await guest.remove();
      this.#lanes.delete(guest.ref.id);
    });
  }

  #checkLater(): void {
    if (this.#isCheckDue || this.#lanes.size === 0) return;
    this.#isCheckDue = true;
    this.#context.clock.after(CHECK_INTERVAL_MS, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { clock, clients, log } = this.#context;
    const isOver = ({ guest, until }: Lane) =>
      until <= clock.now() ||
      !this.#rules.accepts(guest.ref.home) ||
      !fitsSandbox(guest) ||
      clients.isLost(guest.ref.home, guest.spec);
    const note = (error: unknown) => log.debug('cannot close a lane yet', { error: messageOf(error) });
    await Promise.all([...this.#lanes.values()].filter(isOver).map((lane) => this.#close(lane).catch(note)));
    this.#isCheckDue = false;
    this.#checkLater();
  }
}

function isFor({ guest, until }: Lane, { home, id, generation }: GuestRef, want: Reservation): boolean {
  const { ref, address, record } = guest;
  const isSameCopy = ref.home === home && ref.id === id && ref.generation === generation;
  return (
    isSameCopy && until > 0 && want.source === undefined && want.address === address && want.uid === record.want.uid
  );
}

/** Any further file in the directory belongs to something that the job has used, such as /mfs. */
function isClean({ paths, names, address, departure }: Guest): boolean {
  const usual = [paths.dev, paths.root, paths.texts, paths.record, paths.guardState].map((file) => path.basename(file));
  if (departure !== undefined || readdirSync(paths.folder).some((name) => !usual.includes(name))) return false;
  return address === undefined || isNetworkUnused(names.namespace);
}

/** Only root can write to the job's /dev, and the shim and the guard put their sockets into one directory there. */
function removeTraces({ paths, spec }: Guest): void {
  const directory = path.dirname(paths.init);
  const kept = [paths.init, CPU_LIST].map((file) => path.basename(file));
  for (const name of readdirSync(directory)) if (!kept.includes(name)) removeFile(`${directory}/${name}`);
  if (spec.guard !== undefined) removeFile(paths.guardState);
}
