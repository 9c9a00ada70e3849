// Keeps the network namespace of an ended job for a moment, because reusing one costs less than a new one and its end.
import { readFileSync } from 'node:fs';
import { type NetworkNamespace, openNamespace } from '../../linux/netns.ts';

/** The network of an ended job. It has no name, and the outer end of its veth pair is down. */
export interface SpareNetwork {
  readonly inside: NetworkNamespace & Disposable;
  readonly veth: string;
  readonly address: string;
}

/** Who may reuse a network, and the address that it has. */
export interface NetworkUse {
  /** Jobs with the same owner belong to one user of one home, and need the same settings. */
  readonly owner: string;
  readonly address: string;
}

const KEEP_MS = 2000;

/** A job has no capabilities, so all that it can leave in its namespace are sockets and traffic counters. */
export class SpareNetworks implements Disposable {
  readonly #spares = new Map<SpareNetwork, { readonly owner: string; readonly timer: NodeJS.Timeout }>();

  /** @param file the namespace's name, which the caller may remove afterwards */
  keep(file: string, veth: string, { owner, address }: NetworkUse): void {
    const spare = { inside: openNamespace(file), veth, address };
    this.#spares.set(spare, { owner, timer: setTimeout(() => this.#drop(spare), KEEP_MS).unref() });
  }

  /** Returns a network of this owner in which no socket is left. The caller must dispose `inside`. */
  take(owner: string): SpareNetwork | undefined {
    for (const [spare, entry] of this.#spares) {
      if (entry.owner !== owner) continue;
      if (hasSockets(spare.inside)) this.#drop(spare);
      else return this.#forget(spare);
    }
    return undefined;
  }

  [Symbol.dispose](): void {
    for (const spare of this.#spares.keys()) this.#drop(spare);
  }

  #drop(spare: SpareNetwork): void {
    this.#forget(spare).inside[Symbol.dispose]();
  }

  #forget(spare: SpareNetwork): SpareNetwork {
    clearTimeout(this.#spares.get(spare)?.timer);
    this.#spares.delete(spare);
    return spare;
  }
}

/** A connection in TIME-WAIT counts, because it would keep the next job from binding its port. */
function hasSockets(inside: NetworkNamespace): boolean {
  const counts = inside.run(() => readFileSync('/proc/thread-self/net/sockstat', 'utf8'));
  return !/^sockets: used 0$/m.test(counts) || !/^TCP: inuse 0 .* tw 0 /m.test(counts);
}
