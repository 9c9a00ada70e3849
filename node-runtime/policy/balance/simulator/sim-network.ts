// The network of a simulation.
import { type Handle, type LoadMessage, messageBytes } from '../../../common/model/member/load-message.ts';
import type { VirtualClock } from './virtual-clock.ts';
import { BALANCE } from '../core/settings.ts';

/** The window over which the peak traffic of a member is measured. */
const WINDOW_MS = 5000;
const MAX_DELAY_MS = 1.3;
/** The slots of a lost datagram are free again after this time. */
const EXPIRY_MS = BALANCE.reserveMs + 2 * BALANCE.periodMs;

/** Delays and drops datagrams, and counts the bytes that each member sends and receives. */
export class SimNetwork {
  messages = 0;
  bytes = 0;
  /** The highest rate in bytes per second that any member sent, and received, in any {@link WINDOW_MS}. */
  peakSent = 0;
  peakReceived = 0;
  readonly #clock: VirtualClock;
  readonly #random: () => number;
  readonly #loss: number;
  /** Returns false if the receiver is off. */
  readonly #deliver: (from: Handle, to: Handle, message: LoadMessage) => boolean;
  readonly #sent: Float64Array;
  readonly #received: Float64Array;
  /** By member: until when a datagram that is under way or lost can explain a reserved slot. */
  readonly #unsettledUntil: Float64Array;
  #windowMs = 0;

  constructor(
    clock: VirtualClock,
    random: () => number,
    { members, loss }: { readonly members: number; readonly loss: number },
    deliver: (from: Handle, to: Handle, message: LoadMessage) => boolean,
  ) {
    this.#clock = clock;
    this.#random = random;
    this.#loss = loss;
    this.#deliver = deliver;
    this.#sent = new Float64Array(members);
    this.#received = new Float64Array(members);
    this.#unsettledUntil = new Float64Array(members);
  }

  send(from: Handle, to: Handle, message: LoadMessage): void {
    const bytes = messageBytes(message);
    this.messages++;
    this.bytes += bytes;
    this.#sent[from] = (this.#sent[from] as number) + bytes;
    const unsettle = (ms: number) => {
      const host = message.kind === 'grant' ? from : message.kind === 'release' ? to : undefined;
      if (host !== undefined)
        this.#unsettledUntil[host] = Math.max(this.#unsettledUntil[host] ?? 0, this.#clock.now() + ms);
    };
    unsettle(MAX_DELAY_MS);
    if (this.#random() < this.#loss) return unsettle(EXPIRY_MS);
    this.#received[to] = (this.#received[to] as number) + bytes;
    this.#clock.after(0.3 + this.#random(), () => this.#deliver(from, to, message) || unsettle(EXPIRY_MS));
  }

  /** Whether every slot that the member has granted must be in use, returned or expired by now. */
  isSettled(member: Handle): boolean {
    return this.#clock.now() > (this.#unsettledUntil[member] ?? 0);
  }

  /** Closes the current window if it is over. Must be called regularly. */
  sample(): void {
    const now = this.#clock.now();
    if (now - this.#windowMs < WINDOW_MS) return;
    const seconds = (now - this.#windowMs) / 1000;
    this.#windowMs = now;
    this.peakSent = Math.max(this.peakSent, maxOf(this.#sent) / seconds);
    this.peakReceived = Math.max(this.peakReceived, maxOf(this.#received) / seconds);
    this.#sent.fill(0);
    this.#received.fill(0);
  }
}

function maxOf(values: Float64Array): number {
  return values.reduce((high, value) => Math.max(high, value), 0);
}
