// Manages this member's cluster secret, and starts or ends a session when it joins or leaves.
import { SerialQueue } from '../../common/base/serial-queue.ts';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { decodeJoinCode } from '../../common/model/join-code.ts';
import { PATHS } from '../../common/model/paths.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { Check } from '../../common/model/member/status.ts';
import { readKeyFileIfThere, writeKeyFile } from '../../system/linux/files/key-file.ts';
import { ClusterSession, type SessionDeps } from './cluster-session.ts';
import { changingFacts, firstEntry, usableNics } from '../../network/membership/own-facts.ts';
import { PeerList } from '../../network/discovery/peer-list.ts';
import { OwnNumber } from '../../network/membership/own-number.ts';

/** What the cluster service needs in addition to a session's dependencies. */
export interface ClusterDeps extends Omit<SessionDeps, 'number' | 'peerList'> {
  /** Where an entered secret is stored: in RAM on a node, and in /var/lib/plumpos on a head. */
  readonly stateDirectory: string;
  /** Where the marker is stored that this member has left. A reboot clears it. */
  readonly runDirectory?: string;
}

/** The cluster that this member belongs to, if any. */
export class Cluster implements AsyncDisposable {
  readonly #deps: ClusterDeps & Pick<SessionDeps, 'number' | 'peerList'>;
  readonly #signal: AbortSignal;
  readonly #leftMarker: string;
  #session: ClusterSession | undefined;
  #secret: Uint8Array | undefined;
  #left = false;
  /** The reason why the configured join code or key file is invalid. */
  #secretError: string | undefined;
  /** Serialises joining and leaving. */
  readonly #queue = new SerialQueue();

  private constructor(deps: ClusterDeps, signal: AbortSignal) {
    const { stateDirectory, runDirectory = PATHS.run, nics } = deps;
    const files = { map: path.join(stateDirectory, 'map'), number: path.join(runDirectory, 'number') };
    const number = new OwnNumber(files, () => usableNics(nics.list()).map(({ address }) => address));
    this.#deps = { ...deps, number, peerList: new PeerList(stateDirectory, deps.identity.config.peers, deps.log) };
    this.#signal = signal;
    this.#leftMarker = path.join(runDirectory, 'left');
  }

  /** Joins at once if there is a secret, unless this member has left the cluster since it booted. */
  static async start(deps: ClusterDeps, signal: AbortSignal): Promise<Cluster> {
    const cluster = new Cluster(deps, signal);
    cluster.#secret = cluster.#findSecret();
    cluster.#left = existsSync(cluster.#leftMarker);
    if (!cluster.#left) await cluster.#startSession();
    return cluster;
  }

  get session(): ClusterSession | undefined {
    return this.#session;
  }

  get left(): boolean {
    return this.#left;
  }

  get hasSecret(): boolean {
    return this.#secret !== undefined;
  }

  /** Returns all members, this one first. */
  views(): readonly NodeView[] {
    const views = this.#session?.views() ?? [];
    return views.length > 0 ? views : [this.#ownView()];
  }

  checks(): Check[] {
    const { problem } = this.#deps.number;
    const map: Check[] =
      problem === undefined ? [] : [{ name: 'network', ok: false, text: `cannot use the stored map: ${problem}` }];
    return [...map, ...this.#sessionChecks()];
  }

  /** Leaves the cluster and stays out until {@link join} or a reboot. */
  async leave(): Promise<void> {
    await this.#queue.run(async () => {
      writeFileSync(this.#leftMarker, '');
      this.#left = true;
      await this.#endSession();
      this.#deps.events.publish('cluster.left', 'this member left the cluster');
      this.#deps.onChange();
    });
  }

  /** Leaves, runs `change`, and joins again as a new member with a new WireGuard key. */
  async renew(change: () => void): Promise<void> {
    await this.#queue.run(async () => {
      const wasJoined = this.#session !== undefined;
      await this.#endSession();
      try {
        change();
      } finally {
        if (wasJoined) await this.#startSession();
        this.#deps.onChange();
      }
    });
  }

  /**
   * Joins the cluster of a join code or, without one, rejoins the previous cluster.
   * @throws PlumpError PLUMP_KEY if the code is invalid, or if there is neither a code nor a known secret
   */
  async join(code: string | undefined): Promise<void> {
    const secret = code === undefined ? this.#secret : decodeJoinCode(code);
    if (secret === undefined)
      throw new PlumpError('PLUMP_KEY', 'this member has no cluster secret', { hint: 'give a join code: --code CODE' });
    await this.#queue.run(async () => {
      const same = this.#secret !== undefined && Buffer.from(secret).equals(this.#secret);
      if (code !== undefined) writeKeyFile(this.#keyFile(), secret);
      rmSync(this.#leftMarker, { force: true });
      this.#left = false;
      this.#secretError = undefined;
      this.#secret = secret;
      if (same && this.#session !== undefined) return;
      await this.#endSession();
      await this.#startSession();
      this.#deps.onChange();
    });
  }

  /**
   * Sets member numbers and peers from the text of a map file. Undefined removes the map.
   * @throws PlumpError PLUMP_CONFIG if the map is invalid or does not list this member
   */
  setMap(text: string | undefined): void {
    const { number, events, onChange } = this.#deps;
    if (text === undefined) number.clear();
    else number.set(text);
    this.#session?.factsChanged(false);
    const change = text === undefined ? 'the map was removed' : `the map lists ${number.listed.length} addresses`;
    events.publish('cluster.map', `${change}; this member is number ${number.claim().number}`);
    onChange();
  }

  /** Sets the addresses at which this member looks for others. @throws PlumpError PLUMP_USAGE */
  setPeers(addresses: readonly string[]): void {
    const { peerList, events } = this.#deps;
    peerList.set(addresses);
    events.publish(
      'cluster.peers',
      `members on other networks are sought at: ${peerList.named.join(', ') || 'no address'}`,
    );
    this.#session?.searchPeers();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#queue.run(() => this.#endSession());
  }

  #sessionChecks(): Check[] {
    const name = 'key';
    if (this.#left) return [{ name, ok: false, text: "this member left the cluster; 'plumpos join' brings it back" }];
    if (this.#secretError !== undefined) return [{ name, ok: false, text: this.#secretError }];
    if (this.#secret === undefined)
      return [{ name, ok: false, text: 'no cluster secret: this member announces nothing and joins nobody' }];
    return this.#session?.checks() ?? [];
  }

  async #startSession(): Promise<void> {
    if (this.#secret === undefined) return;
    this.#session = await ClusterSession.start(this.#deps, this.#secret, this.#signal);
    const { problem } = this.#session;
    if (problem !== undefined) this.#deps.events.publish('cluster.alone', `this member stays alone: ${problem}`);
  }

  async #endSession(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.[Symbol.asyncDispose]();
  }

  /** A secret that was entered on this machine overrides the one from the boot medium or the kernel command line. */
  #findSecret(): Uint8Array | undefined {
    const { config } = this.#deps.identity;
    try {
      return (
        readKeyFileIfThere(this.#keyFile()) ?? (config.join === undefined ? undefined : decodeJoinCode(config.join))
      );
    } catch (error) {
      const source = existsSync(this.#keyFile()) ? '' : 'the boot medium is damaged, or plumpos.join= is wrong: ';
      this.#secretError = `${source}${messageOf(error)}`;
      this.#deps.events.publish('cluster.key', this.#secretError);
      return undefined;
    }
  }

  #keyFile(): string {
    return path.join(this.#deps.stateDirectory, 'secret');
  }

  #ownView(): NodeView {
    const { identity, nics, number, clock } = this.#deps;
    const facts = changingFacts(identity, nics.list(), 0, number.claim());
    const ids = { id: this.#session?.id ?? '', overlay: this.#session?.overlayAddress ?? '' };
    const entry = firstEntry(identity, ids, facts, clock.wall());
    const addresses = entry.endpoints.map(({ address }) => address);
    return { ...entry, state: this.#left ? 'left' : 'alive', addresses, self: true, silentMs: 0 };
  }
}
