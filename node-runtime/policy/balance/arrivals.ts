// Tracks guests that are arriving on capacity that this member's balancer granted.
import { PlumpError } from '../../common/base/errors.ts';

/** A grant keeps counting as load until its guest runs and is measured. */
export class Arrivals {
  readonly #arriving = new Map<string, { readonly finish: () => void; reserved: boolean }>();
  /** The commands of `plumpos sh` that have arrived and are still here. */
  readonly #shells = new Set<string>();

  shells(): string[] {
    return [...this.#shells];
  }

  has(key: string): boolean {
    return this.#arriving.has(key);
  }

  /**
   * Claims a grant for a guest and then calls `reserve`. Repeated calls for one guest claim only once.
   * @param claim claims the grant and returns the function that ends it, or undefined if there is no such grant
   * @param onShell is given for a command of `plumpos sh` from another home, and called once that counts
   * @throws PlumpError PLUMP_BUSY if there is no such grant
   */
  async reserve(
    key: string,
    claim: () => (() => void) | undefined,
    reserve: () => Promise<void>,
    onShell?: () => void,
  ): Promise<void> {
    if (this.#arriving.has(key)) return reserve();
    const finish = claim();
    if (finish === undefined) throw new PlumpError('PLUMP_BUSY', 'the reservation for the job has expired');
    const coming = { finish, reserved: false };
    this.#arriving.set(key, coming);
    try {
      await reserve();
      coming.reserved = true;
    } catch (error) {
      this.#end(key);
      throw error;
    }
    if (onShell !== undefined) this.#shells.add(key);
    onShell?.();
  }

  /** Forgets a guest that has ended or left. Returns whether it was counted. */
  left(key: string): boolean {
    this.#shells.delete(key);
    return this.#end(key);
  }

  /** Stops counting a guest, because it is now measured or will not arrive. */
  #end(key: string): boolean {
    this.#arriving.get(key)?.finish();
    return this.#arriving.delete(key);
  }

  /** Stops counting all guests that are gone or no longer arriving. @param guests those that are here, by their keys */
  settle<Guest>(guests: ReadonlyMap<string, Guest>, isArriving: (guest: Guest) => boolean): void {
    for (const key of this.#shells) if (!guests.has(key)) this.#shells.delete(key);
    for (const [key, { reserved }] of this.#arriving) {
      const guest = guests.get(key);
      if (reserved && (guest === undefined || !isArriving(guest))) this.#end(key);
    }
  }
}
