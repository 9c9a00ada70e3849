// The network of a native lab: one bridge per segment and a DHCP server, all in the machine `room`.

import { PlumpError } from '#runtime/common/base/errors.ts';
import type { LinkLimits } from '../room/link-limits.ts';
import type { Seat } from '../room/seats.ts';
import type { Pc } from '../types.ts';

const FILTER = `table bridge lab {
  set pairs { type ifname . ifname; }
  chain forward { type filter hook forward priority 0; iifname . oifname @pairs drop; }
}`;

const BRIDGE = 'type bridge forward_delay 0 mcast_snooping 0';
/** The largest that a tap accepts, so that the machine's own MTU is the limit. */
const TAP_MTU = 65_521;
/** The interfaces that are about to be deleted together. */
const REMOVED_GROUP = 1;

/** The interfaces of a link with limits: its cable ends in `bridge`, and lab-link joins the taps `inner` and `outer`. */
interface Detour {
  readonly bridge: string;
  readonly inner: string;
  /** It takes the cable's place in the segment's bridge. */
  readonly outer: string;
}

export class Bridges {
  readonly #room: Pc;
  /** The names of the machines whose links have limits. */
  readonly #limited = new Set<string>();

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
      `link add br${k} up ${BRIDGE}`,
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
    const isLimited = this.#limited.has(seat.name);
    const lines = seat.cards.map(({ segment }, k) => {
      const port = `${seat.name}-${k}`;
      return `link set ${port} master ${isLimited ? detourOf(port).bridge : `br${segment}`} up`;
    });
    return this.#ip(lines);
  }

  /** Replaces the limits of a machine's links. They apply from the next {@link plug}. */
  async limit(seat: Seat, limits: LinkLimits | undefined): Promise<void> {
    const detours = portsOf(seat).map(detourOf);
    // lab-link ends when it loses one tap, and the other then disappears by itself. So both are deleted in one step.
    const remove = ({ bridge, inner, outer }: Detour) => [
      `link set ${inner} group ${REMOVED_GROUP}`,
      `link set ${outer} group ${REMOVED_GROUP}`,
      `link set ${bridge} group ${REMOVED_GROUP}`,
    ];
    if (this.#limited.delete(seat.name))
      await this.#ip([...detours.flatMap(remove), `link delete group ${REMOVED_GROUP}`]);
    if (limits === undefined) return;
    const oneWayMicroseconds = Math.round(limits.roundTripMs * 500);
    for (const [k, { bridge, inner, outer }] of detours.entries()) {
      await this.#run(['/run/plumpos-lab/lab-link', inner, outer, `${limits.bitsPerSecond}`, `${oneWayMicroseconds}`]);
      await this.#ip([
        `link add ${bridge} up ${BRIDGE}`,
        `link set ${inner} mtu ${TAP_MTU} master ${bridge} up`,
        `link set ${outer} mtu ${TAP_MTU} master br${seat.cards[k]?.segment} up`,
      ]);
    }
    this.#limited.add(seat.name);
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
    const endsOf = (seats: readonly Seat[]) => seats.flatMap(portsOf).flatMap((port) => [port, detourOf(port).outer]);
    const others = endsOf(second);
    const pairs = endsOf(first).flatMap((a) => others.flatMap((b) => [`"${a}" . "${b}"`, `"${b}" . "${a}"`]));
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

function detourOf(port: string): Detour {
  return { bridge: `${port}-br`, inner: `${port}-in`, outer: `${port}-out` };
}

function portsOf({ name, cards }: Seat): string[] {
  return cards.map((_, k) => `${name}-${k}`);
}
