// A MoveRoom whose home can lose its own network, with the default `orphan-ttl` of three days.
import type { OwnNetwork } from '#runtime/jobs/home/core/hosts/own-networks.ts';
import { MoveRoom } from './move-room.ts';

export const DAY_MS = 86_400_000;
const LAB: OwnNetwork = { subnet: '192.168.1.0/24', router: '02:00:00:00:00:01' };

export class LaptopRoom extends MoveRoom {
  readonly #state: { all: readonly OwnNetwork[] };

  constructor({ locks = false } = {}) {
    const state = { all: [LAB], towards: () => state.all };
    let saved = new Map();
    const save = (used) => void (saved = new Map(used));
    super({ locks, network: { read: () => ({ ...state }), addressOf: () => '192.168.1.7', load: () => saved, save } });
    this.#state = state;
    this.settings = { ...this.settings, orphanTtlMs: 3 * DAY_MS };
  }

  /** @param others the networks that home has elsewhere */
  goAway(...others: OwnNetwork[]): void {
    this.#state.all = others;
    for (const name of ['n1', 'n2']) this.cut('home', name);
  }

  comeBack(): void {
    this.#state.all = [LAB];
    for (const name of ['n1', 'n2']) this.cut('home', name, false);
  }

  /** Home is offline for longer than `lost-ttl`, sleeps for a day, and is back a minute after it has woken. */
  async passADayAway(): Promise<void> {
    await this.clock.passGently(150_000);
    this.clock.stall(DAY_MS);
    await this.clock.passGently(60_000);
    this.comeBack();
  }
}
