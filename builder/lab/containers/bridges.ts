// The network of a native lab: one bridge per segment and a DHCP server, all in the machine `room`.

import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Seat } from '../room/seats.ts';
import type { Pc } from '../types.ts';

const FILTER = `table bridge lab {
  set pairs { type ifname . ifname; }
  chain forward { type filter hook forward priority 0; iifname . oifname @pairs drop; }
}`;

export class Bridges {
  readonly #room: Pc;

  private constructor(room: Pc) {
    this.#room = room;
  }

  /** @param dnsmasq the command that starts dnsmasq, and its configuration */
  static async open(
    room: Pc,
    segments: number,
    dnsmasq: { readonly command: readonly string[]; readonly config: string },
  ): Promise<Bridges> {
    const bridges = new Bridges(room);
    const lines = Array.from({ length: segments }, (_, k) => [
      `link add br${k} up type bridge forward_delay 0 mcast_snooping 0`,
      `address add 10.77.${k}.254/24 dev br${k}`,
    ]);
    await bridges.#ip(['link set lo up', ...lines.flat()]);
    await bridges.#nft([FILTER]);
    await bridges.#run(['tee', '/etc/dnsmasq.conf'], dnsmasq.config);
    await bridges.#run([...dnsmasq.command, '--conf-file=/etc/dnsmasq.conf', '--group=root']);
    return bridges;
  }

  /** Connects the cables of a machine that runs, and undoes {@link cut}. */
  plug(seat: Seat): Promise<void> {
    return this.#ip(seat.cards.map(({ segment }, k) => `link set ${seat.name}-${k} master br${segment} up`));
  }

  /** Disconnects a machine that runs. With `carrier` its NICs lose their link. */
  cut(seat: Seat, carrier: boolean): Promise<void> {
    return this.#ip(portsOf(seat).map((port) => `link set ${port} ${carrier ? 'down' : 'nomaster'}`));
  }

  /** Deletes the cables of a machine. They may have disappeared with its namespace already. */
  async remove(seat: Seat): Promise<void> {
    await this.#ip(portsOf(seat).map((port) => `link delete ${port}`)).catch(() => {});
  }

  cutBetween(first: readonly Seat[], second: readonly Seat[]): Promise<void> {
    const others = second.flatMap(portsOf);
    const pairs = first.flatMap(portsOf).flatMap((a) => others.flatMap((b) => [`"${a}" . "${b}"`, `"${b}" . "${a}"`]));
    return this.#nft([`add element bridge lab pairs { ${pairs.join(', ')} }`]);
  }

  restorePairs(): Promise<void> {
    return this.#nft(['flush set bridge lab pairs']);
  }

  #ip(lines: readonly string[]): Promise<void> {
    return this.#run(['ip', '-force', '-batch', '-'], `${lines.join('\n')}\n`);
  }

  #nft(lines: readonly string[]): Promise<void> {
    return this.#run(['nft', '-f', '/proc/self/fd/0'], `${lines.join('\n')}\n`);
  }

  async #run(argv: readonly string[], stdin = ''): Promise<void> {
    const { status, stderr } = await this.#room.channel.exec(argv, { stdin });
    if (status !== 0) throw new PlumpError('PLUMP_LAB', `cannot set up the lab's network: ${stderr.toString().trim()}`);
  }
}

function portsOf({ name, cards }: Seat): string[] {
  return cards.map((_, k) => `${name}-${k}`);
}
