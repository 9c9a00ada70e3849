// The DHCP client state machine (RFC 2131 §4.4). It does no I/O.
import type { Clock } from '../../../common/base/clock.ts';
import type { DhcpReply, DhcpRequest, LeaseTerms } from '../../../common/model/net/dhcp.ts';
import { SENDS_IN_ROUND, waitAfterSend, waitBetweenRounds, waitWhileExtending } from './retransmission.ts';

/** The states of RFC 2131 figure 5, plus PROBING for the conflict check of §3.1 step 5. */
export type DhcpState =
  'INIT' | 'SELECTING' | 'REQUESTING' | 'PROBING' | 'BOUND' | 'RENEWING' | 'REBINDING' | 'REBOOTING' | 'STOPPED';

/** An active lease. */
export interface Lease extends LeaseTerms {
  /** The clock time in ms at which the request was sent. The lease time counts from then (RFC 2131 §4.4.1). */
  readonly from: number;
}

/** The actions and notifications of the state machine. */
export interface DhcpOutput {
  /** Sends a message to the server address `to`, or to all servers if `to` is `broadcast`. */
  send(message: DhcpRequest, to: string): void;
  /** Starts an ARP probe for the address. The caller passes the result to {@link DhcpMachine.probed}. */
  probe(address: string): void;
  /** Reports whether a reply is expected. While none is, incoming packets may be dropped unread. */
  awaits(answers: boolean): void;
  /** A lease is active, and its address must be set. `renewed` means that the same address was extended. */
  bound(lease: Lease, renewed: boolean): void;
  /** The address must not be used from now on. */
  lost(lease: Lease, why: 'expired' | 'nak' | 'conflict' | 'released' | 'no-link'): void;
  /** Reports a failure that deserves an event. */
  report(what: 'no-offer' | 'nak' | 'conflict' | 'no-answer', detail: string): void;
}

export interface DhcpSetup {
  readonly clock: Clock;
  /** Returns a uniform random number in [0, 1). */
  readonly random: () => number;
  readonly mac: string;
  readonly hostname?: string;
  readonly output: DhcpOutput;
}

/** After a conflict the client waits at least ten seconds before it restarts (RFC 2131 §3.1 step 5). */
const AFTER_DECLINE_MS = 10_000;
const AFTER_NAK_MS = 1000;
/** The backoff after a NAK doubles with each consecutive NAK, at most this many times. */
const MAX_DOUBLINGS = 6;
const REBOOT_SENDS = 2;
const AWAITING: ReadonlySet<DhcpState> = new Set(['SELECTING', 'REQUESTING', 'RENEWING', 'REBINDING', 'REBOOTING']);

/** Manages the lease of one NIC. It consumes decoded replies and acts through {@link DhcpOutput}. */
export class DhcpMachine {
  readonly #setup: DhcpSetup;
  #state: DhcpState = 'STOPPED';
  #timer: Disposable | undefined;
  #xid = 0;
  #exchangeStartedAt = 0;
  /** When the last request was sent. */
  #sentAt = 0;
  #offered: LeaseTerms | undefined;
  #lease: Lease | undefined;
  #rounds = 0;
  #naks = 0;

  constructor(setup: DhcpSetup) {
    this.#setup = setup;
  }

  get state(): DhcpState {
    return this.#state;
  }

  get lease(): Lease | undefined {
    return this.#lease;
  }

  /** The number of failed rounds since the last lease. */
  get rounds(): number {
    return this.#rounds;
  }

  /** Starts when the link is up. A previous address is requested first (INIT-REBOOT, RFC 2131 §3.2). */
  start(before?: string): void {
    if (before === undefined) this.#init(0);
    else this.#reboot(before);
  }

  /** Stops and drops the address because the link is down. The server keeps the lease for us. */
  linkLost(): void {
    this.#drop('no-link');
    this.#enter('STOPPED');
  }

  /** Releases the lease (RFC 2131 §4.4.6) and stops. */
  release(): void {
    const lease = this.#lease;
    if (lease) this.#send({ kind: 'release', ciaddr: lease.address, server: lease.server }, lease.server);
    this.#drop('released');
    this.#enter('STOPPED');
  }

  /** Takes the result of an ARP probe. */
  probed(address: string, inUse: boolean): void {
    if (this.#state !== 'PROBING' || this.#offered?.address !== address) return;
    if (!inUse) this.#bind(this.#offered);
    else this.#decline(this.#offered);
  }

  /** Gives up the address because another machine has started to use it (RFC 5227 §2.4). */
  conflict(): void {
    const lease = this.#lease;
    if (!lease) return;
    this.#drop('conflict');
    this.#decline(lease);
  }

  /** Takes a reply. Replies that are for another client, unexpected or from the wrong server are ignored. */
  input(reply: DhcpReply): void {
    if (reply.xid !== this.#xid || reply.mac !== this.#setup.mac) return;
    if (reply.kind === 'nak') {
      if (this.#acceptsServer(reply.server)) this.#onNak(reply.reason);
    } else if (reply.kind === 'ack') this.#onAck(reply.terms);
    else if (this.#state === 'SELECTING') this.#request(reply.terms);
  }

  #onAck(terms: LeaseTerms): void {
    if (!this.#acceptsServer(terms.server)) return;
    const renewed = this.#lease !== undefined && terms.address === this.#lease.address;
    if (renewed) return this.#bind(terms);
    if (this.#lease) this.#drop('nak');
    this.#offered = terms;
    this.#enter('PROBING');
    this.#setup.output.probe(terms.address);
  }

  /** Only the server that was asked may reply. REBINDING and REBOOTING ask all servers. */
  #acceptsServer(server: string): boolean {
    if (this.#state === 'REQUESTING') return server === this.#offered?.server;
    if (this.#state === 'RENEWING') return server === this.#lease?.server;
    return this.#state === 'REBINDING' || this.#state === 'REBOOTING';
  }

  #onNak(reason: string): void {
    // A server that refuses its own offer may do so forever, so this counts as a failed round.
    if (this.#state === 'REQUESTING') this.#rounds++;
    this.#setup.output.report('nak', reason);
    this.#drop('nak');
    this.#init(AFTER_NAK_MS * 2 ** Math.min(this.#naks++, MAX_DOUBLINGS));
  }

  #init(delayMs: number): void {
    this.#enter('INIT');
    this.#timer = this.#setup.clock.after(delayMs, () => this.#select());
  }

  #select(): void {
    this.#enter('SELECTING');
    this.#newExchange();
    this.#retransmit(
      SENDS_IN_ROUND,
      () => this.#send({ kind: 'discover' }, 'broadcast'),
      () => this.#failRound('no-offer', `round ${this.#rounds + 1}`),
    );
  }

  #failRound(what: 'no-offer' | 'no-answer', detail: string): void {
    this.#rounds++;
    this.#setup.output.report(what, detail);
    this.#init(waitBetweenRounds(this.#setup.random));
  }

  #request(terms: LeaseTerms): void {
    this.#offered = terms;
    this.#enter('REQUESTING');
    const { address: requested, server } = terms;
    this.#retransmit(
      SENDS_IN_ROUND,
      () => this.#send({ kind: 'request', requested, server }, 'broadcast'),
      () => this.#failRound('no-answer', server),
    );
  }

  #reboot(requested: string): void {
    this.#enter('REBOOTING');
    this.#newExchange();
    this.#retransmit(
      REBOOT_SENDS,
      () => this.#send({ kind: 'request', requested }, 'broadcast'),
      () => this.#init(0),
    );
  }

  #bind(terms: LeaseTerms): void {
    const renewed = this.#lease !== undefined;
    const lease: Lease = { ...terms, from: this.#sentAt };
    this.#lease = lease;
    this.#rounds = 0;
    this.#naks = 0;
    this.#enter('BOUND');
    this.#setup.output.bound(lease, renewed);
    if (Number.isFinite(lease.leaseSeconds)) this.#at(lease.from + lease.t1 * 1000, () => this.#renew());
  }

  #renew(): void {
    const lease = this.#lease as Lease;
    this.#enter('RENEWING');
    this.#newExchange();
    this.#extend(lease, lease.from + lease.t2 * 1000, lease.server, () => this.#rebind());
  }

  #rebind(): void {
    const lease = this.#lease as Lease;
    this.#enter('REBINDING');
    this.#extend(lease, lease.from + lease.leaseSeconds * 1000, 'broadcast', () => {
      this.#drop('expired');
      this.#init(0);
    });
  }

  /** Retransmits the request at shrinking intervals until `end`. */
  #extend(lease: Lease, end: number, to: string, then: () => void): void {
    this.#send({ kind: 'request', ciaddr: lease.address }, to);
    const wait = waitWhileExtending(end - this.#setup.clock.now(), lease.leaseSeconds);
    if (wait === undefined) this.#at(end, then);
    else this.#timer = this.#setup.clock.after(wait, () => this.#extend(lease, end, to, then));
  }

  #decline(terms: LeaseTerms): void {
    this.#rounds++;
    this.#setup.output.report('conflict', terms.address);
    this.#send({ kind: 'decline', requested: terms.address, server: terms.server }, 'broadcast');
    this.#init(AFTER_DECLINE_MS);
  }

  #drop(why: Parameters<DhcpOutput['lost']>[1]): void {
    const lease = this.#lease;
    this.#lease = undefined;
    if (lease) this.#setup.output.lost(lease, why);
  }

  #retransmit(times: number, send: () => void, giveUp: () => void): void {
    const { clock, random } = this.#setup;
    const next = (n: number) => {
      if (n === times) return giveUp();
      send();
      this.#timer = clock.after(waitAfterSend(n, random), () => next(n + 1));
    };
    next(0);
  }

  #send(message: Pick<DhcpRequest, 'kind' | 'ciaddr' | 'requested' | 'server'>, to: string): void {
    const { clock, mac, hostname, output } = this.#setup;
    this.#sentAt = clock.now();
    const secs = Math.floor((this.#sentAt - this.#exchangeStartedAt) / 1000);
    output.send({ ...message, xid: this.#xid, secs, mac, ...(hostname === undefined ? {} : { hostname }) }, to);
  }

  #newExchange(): void {
    this.#xid = Math.floor(this.#setup.random() * 0xffffffff) + 1;
    this.#exchangeStartedAt = this.#setup.clock.now();
  }

  #at(time: number, action: () => void): void {
    this.#timer = this.#setup.clock.after(Math.max(0, time - this.#setup.clock.now()), action);
  }

  #enter(state: DhcpState): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    const before = AWAITING.has(this.#state);
    this.#state = state;
    if (AWAITING.has(state) !== before) this.#setup.output.awaits(!before);
  }
}
