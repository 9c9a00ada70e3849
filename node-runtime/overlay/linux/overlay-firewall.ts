// Changes the sets of the overlay's packet filter at run time: NFS access, job addresses and published ports.
import { AsyncMemo } from '../../base/async-memo.ts';
import type { Nft } from '../../linux/nft.ts';
import { FILTER_SETS } from './overlay-filter.ts';

type SetName = (typeof FILTER_SETS)[keyof typeof FILTER_SETS];

/**
 * All operations are idempotent. The sets are cached after one read from the kernel, which picks up the elements that a
 * previous agent left.
 */
export class OverlayFirewall {
  readonly #nft: Nft;
  readonly #jobs = new AsyncMemo(async () => parseJobs(await this.#list('set', FILTER_SETS.jobs)));
  readonly #published = new AsyncMemo(async () => parsePorts(await this.#list('map', FILTER_SETS.published)));

  constructor(nft: Nft) {
    this.#nft = nft;
  }

  /** Opens a port of home's NFS server to a member. */
  async openNfs(member: string, port: number): Promise<void> {
    await this.#apply(added(FILTER_SETS.nfsOpen, `${member} . ${port}`));
  }

  /** Closes the port to the member, which also cuts established connections. */
  async closeNfs(member: string, port: number): Promise<void> {
    await this.#apply(removed(FILTER_SETS.nfsOpen, `${member} . ${port}`));
  }

  /** Restricts the packets of a job's address to exactly these interfaces. */
  async placeJob(address: string, interfaces: readonly string[]): Promise<void> {
    const allowed = await this.#interfacesOf(address);
    const gone = [...allowed].filter((name) => !interfaces.includes(name));
    const fresh = interfaces.filter((name) => !allowed.has(name));
    for (const name of gone) allowed.delete(name);
    for (const name of fresh) allowed.add(name);
    await this.#apply(
      [
        ...gone.map((name) => removed(FILTER_SETS.jobs, `"${name}" . ${address}`)),
        ...fresh.map((name) => added(FILTER_SETS.jobs, `"${name}" . ${address}`)),
      ].join(''),
    );
  }

  /** Forwards a port at home to a job's address. */
  async publish(port: number, address: string): Promise<void> {
    const published = await this.#published.get();
    const before = published.has(port) ? `delete element inet plumpos ${FILTER_SETS.published} { ${port} }\n` : '';
    published.add(port);
    await this.#apply(before + added(FILTER_SETS.published, `${port} : ${address}`));
  }

  async unpublish(port: number): Promise<void> {
    if (!(await this.#published.get()).delete(port)) return;
    await this.#apply(`delete element inet plumpos ${FILTER_SETS.published} { ${port} }\n`);
  }

  /** Returns the interfaces that the address may currently use. */
  async jobInterfaces(address: string): Promise<string[]> {
    return [...(await this.#interfacesOf(address))];
  }

  async #interfacesOf(address: string): Promise<Set<string>> {
    const jobs = await this.#jobs.get();
    const allowed = jobs.get(address) ?? new Set();
    jobs.set(address, allowed);
    return allowed;
  }

  #list(kind: 'set' | 'map', name: SetName): Promise<string> {
    return this.#nft(`list ${kind} inet plumpos ${name}\n`);
  }

  async #apply(commands: string): Promise<void> {
    if (commands === '') return;
    try {
      await this.#nft(commands);
    } catch (error) {
      // The cache may be wrong now, so it is read again next time.
      this.#jobs.forget();
      this.#published.forget();
      throw error;
    }
  }
}

/** Returns the interfaces of each address. */
function parseJobs(text: string): Map<string, Set<string>> {
  const jobs = new Map<string, Set<string>>();
  for (const [, name = '', address = ''] of text.matchAll(/"([^"]+)" \. ([\d.]+)/g))
    jobs.set(address, (jobs.get(address) ?? new Set()).add(name));
  return jobs;
}

function parsePorts(text: string): Set<number> {
  return new Set([...text.matchAll(/\b(\d+) : /g)].map(([, port]) => Number(port)));
}

function added(set: SetName, element: string): string {
  return `add element inet plumpos ${set} { ${element} }\n`;
}

/** Deleting a missing element is an error, so the element is added first. */
function removed(set: SetName, element: string): string {
  return `${added(set, element)}delete element inet plumpos ${set} { ${element} }\n`;
}
