// Tracks this member's openMosix node number, and the map file that can assign it.
import { readFileSync, rmSync } from 'node:fs';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { claimNumber, NO_NUMBER, type NumberClaim } from './core/numbers.ts';
import { mapNumbers, parseMap } from '../../common/model/member/cluster-map.ts';
import { replaceFile } from '../../system/linux/files/replace-file.ts';

/** The state files. The map stays until it is cleared, and the number stays until reboot. */
interface NumberFiles {
  readonly map: string;
  readonly number: string;
}

/** This member's number and map. Both survive a restart of the agent. */
export class OwnNumber {
  readonly #files: NumberFiles;
  readonly #addresses: () => readonly string[];
  #map: ReadonlyMap<string, number> = new Map();
  #claim: NumberClaim;
  /** Why the stored map cannot be used. */
  readonly problem: string | undefined;

  /** @param addresses returns the current addresses of our NICs */
  constructor(files: NumberFiles, addresses: () => readonly string[]) {
    this.#files = files;
    this.#addresses = addresses;
    this.#claim = readClaim(files.number);
    try {
      this.#map = mapNumbers(parseMap(readFileSync(files.map, 'utf8')));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.problem = messageOf(error);
    }
  }

  /** The addresses in the map, including this member's own. */
  get listed(): readonly string[] {
    return [...this.#map.keys()];
  }

  /**
   * Updates and returns the claim.
   * @param held the number that this member has switched to because another member had the claimed one
   */
  claim(held?: number): NumberClaim {
    const before = this.#claim;
    const now = held === undefined || before.by === 'nothing' ? before : { ...before, number: held };
    this.#store(claimNumber(now, this.#addresses(), this.#map));
    return this.#claim;
  }

  /**
   * Installs a map.
   * @throws PlumpError PLUMP_CONFIG if it is invalid or lists none of this member's addresses
   */
  set(text: string): void {
    const map = mapNumbers(parseMap(text));
    const own = this.#addresses();
    if (!own.some((address) => map.has(address)))
      throw new PlumpError(
        'PLUMP_CONFIG',
        `the map is well-formatted, but my address (${own.join(', ') || 'none yet'}) is not there`,
        {
          hint: "'plumpos nodes' shows the addresses of the members",
        },
      );
    replaceFile(this.#files.map, text);
    this.#map = map;
  }

  /** Removes the map, so that the number is derived from an address again. */
  clear(): void {
    rmSync(this.#files.map, { force: true });
    this.#map = new Map();
    this.#store(NO_NUMBER);
  }

  #store(claim: NumberClaim): void {
    const { number, by } = this.#claim;
    this.#claim = claim;
    if (number !== claim.number || by !== claim.by) replaceFile(this.#files.number, JSON.stringify(claim));
  }
}

function readClaim(file: string): NumberClaim {
  try {
    const { number, by } = JSON.parse(readFileSync(file, 'utf8')) as Partial<NumberClaim>;
    const known = by === 'link-local' || by === 'address' || by === 'map';
    return known && Number.isInteger(number) ? { number: Number(number), by } : NO_NUMBER;
  } catch {
    // No number has been claimed since boot.
    return NO_NUMBER;
  }
}
