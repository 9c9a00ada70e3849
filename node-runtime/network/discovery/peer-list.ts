// The addresses at which a member looks for a cluster on another network. They are stored in peers.json.
import { rmSync } from 'node:fs';
import path from 'node:path';
import { integer, list, object, text } from '../../common/base/decoder.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { loadState } from '../../system/linux/files/state-file.ts';
import { MAX_PEERS, parsePeers } from '../../common/model/net/peers.ts';

const VERSION = 1;
const decodeAddresses = list(text({ pattern: /^\d+(\.\d+){3}$/ }), MAX_PEERS);
const decodeFile = object({ version: integer(VERSION, VERSION), named: decodeAddresses, learned: decodeAddresses });

/** The named member may be off at the next start, or have another address, so some of the others are remembered too. */
export class PeerList {
  readonly #file: string;
  readonly #log: Pick<Log, 'warn'>;
  #named: readonly string[] = [];
  #learned: readonly string[] = [];
  /** Why the kernel argument is ignored. */
  readonly problem: string | undefined;

  /** @param argument the value of `plumpos.peer=` */
  constructor(stateDirectory: string, argument: string | undefined, log: Pick<Log, 'warn'>) {
    this.#file = path.join(stateDirectory, 'peers.json');
    this.#log = log;
    const stored = loadState(this.#file, decodeFile, log);
    this.#learned = stored?.learned ?? [];
    try {
      this.#named = stored?.named ?? (argument === undefined ? [] : parsePeers([argument]));
    } catch (error) {
      this.problem = `plumpos.peer= is ignored: ${messageOf(error)}`;
    }
  }

  get named(): readonly string[] {
    return this.#named;
  }

  get all(): readonly string[] {
    return [...new Set([...this.#named, ...this.#learned])];
  }

  /** Replaces all addresses. @throws PlumpError PLUMP_USAGE */
  set(addresses: readonly string[]): void {
    const named = parsePeers(addresses);
    if (named.length === 0) rmSync(this.#file, { force: true });
    else this.#store(named, []);
    [this.#named, this.#learned] = [named, []];
  }

  /** @param addresses those of the members that are up on other networks */
  learn(addresses: readonly string[]): void {
    const wanted = addresses.toSorted().slice(0, MAX_PEERS);
    if (this.#named.length === 0 || wanted.every((address) => this.#learned.includes(address))) return;
    this.#learned = [...new Set([...wanted, ...this.#learned])].slice(0, MAX_PEERS);
    try {
      this.#store(this.#named, this.#learned);
    } catch (error) {
      this.#log.warn('cannot store the addresses of other members', { error: messageOf(error) });
    }
  }

  #store(named: readonly string[], learned: readonly string[]): void {
    writeDurably(this.#file, `${JSON.stringify({ version: VERSION, named, learned }, null, 1)}\n`, 0o600);
  }
}
