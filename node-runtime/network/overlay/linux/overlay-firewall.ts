// Changes the sets of the overlay's packet filter at run time: job addresses, owners and ports.
import { AsyncMemo } from '../../../common/base/async-memo.ts';
import type { Nft } from '../../../system/linux/net/nft.ts';
import { FILTER_SETS } from './overlay-filter.ts';

type SetName = (typeof FILTER_SETS)[keyof typeof FILTER_SETS];

/**
 * All operations are idempotent. The sets are cached after one read from the kernel, which picks up the elements that a
 * previous agent left.
 */
export class OverlayFirewall {
  readonly #nft: Nft;
  readonly #jobs = new AsyncMemo(async () => parseJobs(await this.#list('set', FILTER_SETS.jobs)));
  readonly #owners = new AsyncMemo(async () => parseOwners(await this.#list('map', FILTER_SETS.owners)));
  readonly #published = new AsyncMemo(async () => parsePorts(await this.#list('map', FILTER_SETS.published)));

  constructor(nft: Nft) {
    this.#nft = nft;
  }

  /** Restricts the packets of a job's address to exactly these interfaces. */
  async placeJob(address: string, interfaces: readonly string[]): Promise<void> {
    await this.#apply(placed(address, await this.#interfacesOf(address), interfaces));
  }

  /**
   * Like {@link placeJob}, for a job of this home. The jobs of one user can then reach each other.
   * @param uid is undefined for an address that is no longer in use.
   */
  async placeOwnJob(address: string, interfaces: readonly string[], uid: number | undefined): Promise<void> {
    const owners = await this.#owners.get();
    const allowed = await this.#interfacesOf(address);
    await this.#apply(assigned(address, owners, uid) + placed(address, allowed, interfaces));
  }

  /** Returns the addresses that {@link placeOwnJob} has given to users. */
  async ownAddresses(): Promise<string[]> {
    return [...(await this.#owners.get()).keys()];
  }

  /** Forwards a port at home to a job's address. */
  async publish(port: number, address: string): Promise<void> {
    const published = await this.#published.get();
    const before = published.has(port) ? deleted(FILTER_SETS.published, `${port}`) : '';
    published.add(port);
    await this.#apply(before + added(FILTER_SETS.published, `${port} : ${address}`));
  }

  async unpublish(port: number): Promise<void> {
    if (!(await this.#published.get()).delete(port)) return;
    await this.#apply(deleted(FILTER_SETS.published, `${port}`));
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
      this.#owners.forget();
      this.#published.forget();
      throw error;
    }
  }
}

/** Updates the cached interfaces of an address, and returns the commands that make the same change. */
function placed(address: string, allowed: Set<string>, interfaces: readonly string[]): string {
  const gone = [...allowed].filter((name) => !interfaces.includes(name));
  const fresh = interfaces.filter((name) => !allowed.has(name));
  for (const name of gone) allowed.delete(name);
  for (const name of fresh) allowed.add(name);
  return [
    ...gone.map((name) => removed(FILTER_SETS.jobs, `"${name}" . ${address}`)),
    ...fresh.map((name) => added(FILTER_SETS.jobs, `"${name}" . ${address}`)),
  ].join('');
}

/** Updates the cached owner of an address, and returns the commands that make the same change. */
function assigned(address: string, owners: Map<string, number>, uid: number | undefined): string {
  const before = owners.get(address);
  if (before === uid) return '';
  const mark = (id: number) => `0x${id.toString(16).padStart(8, '0')}`;
  let commands = '';
  if (before !== undefined) {
    owners.delete(address);
    commands += deleted(FILTER_SETS.owners, address) + deleted(FILTER_SETS.owned, `${mark(before)} . ${address}`);
  }
  if (uid !== undefined) {
    owners.set(address, uid);
    commands += added(FILTER_SETS.owners, `${address} : ${mark(uid)}`);
    commands += added(FILTER_SETS.owned, `${mark(uid)} . ${address}`);
  }
  return commands;
}

function parseOwners(text: string): Map<string, number> {
  return new Map([...text.matchAll(/([\d.]+) : (0x[\da-f]+)/g)].map(([, address = '', uid]) => [address, Number(uid)]));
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

function deleted(set: SetName, element: string): string {
  return `delete element inet plumpos ${set} { ${element} }\n`;
}

/** Deleting a missing element is an error, so the element is added first. */
function removed(set: SetName, element: string): string {
  return added(set, element) + deleted(set, element);
}
