// Tracks each PC from its firmware's first request until it has joined.
import type { BootRequest } from './dnsmasq-options.ts';

/** Forged requests must not use up the memory. */
const MAX_PCS = 4096;
/** A PC that has one of these has the whole system. */
const SYSTEM_FILE = /(^|\/)root\.(cpio|squashfs)$/;

/** One row of the table. `--json` prints it whenever it changes. */
export interface Pc {
  readonly mac: string;
  readonly firmware: string;
  /** `ignored`: not in `--only`. `booting`: it has the system. `booted`: it runs and waits for the key. */
  readonly state: 'ignored' | 'asking' | 'loading' | 'booting' | 'booted' | 'joined';
  readonly address?: string;
  readonly name?: string;
  /** The current download. */
  readonly file?: string;
  readonly percent?: number;
}

/** A running node, as it describes itself. */
export interface RunningNode {
  readonly name: string;
  readonly macs: readonly string[];
  readonly address: string | undefined;
}

/** The PCs in the order of their first request. */
export class PcTable {
  readonly #pcs = new Map<string, Pc>();
  readonly #served = new Set<string>();
  /** The MAC addresses of the nodes that waited for the key in the last search. */
  #keyless = new Set<string>();
  readonly #only: readonly string[];
  readonly #onChange: (pc: Pc, before: Pc | undefined) => void;

  /** @param only the MAC addresses that may boot; an empty list allows all */
  constructor(only: readonly string[], onChange: (pc: Pc, before: Pc | undefined) => void) {
    this.#only = only;
    this.#onChange = onChange;
  }

  get pcs(): Pc[] {
    return [...this.#pcs.values()];
  }

  /** The PCs whose firmware asked this server and that then downloaded the whole system. */
  get served(): string[] {
    return [...this.#served];
  }

  /** The number of PCs that have the system but no key. Without an agent here, an admitted PC stays `booted`. */
  get waiting(): number {
    return this.pcs.filter(({ mac, state }) => state === 'booting' || (state === 'booted' && this.#keyless.has(mac)))
      .length;
  }

  asked({ mac, firmware }: BootRequest): void {
    const isInvited = this.#only.length === 0 || this.#only.includes(mac);
    if (this.#pcs.has(mac) || this.#pcs.size < MAX_PCS)
      this.#set({ mac, firmware, state: isInvited ? 'asking' : 'ignored' });
  }

  /**
   * Returns the receiver of a download's progress, or undefined if `--only` excludes the client. A client that never
   * asked for a system is not listed. It may be a PC that fetches the system through its second NIC.
   */
  download(mac: string | undefined, address: string, file: string): ((fraction: number) => void) | undefined {
    if (this.#only.length > 0 && !this.#only.includes(mac ?? '')) return undefined;
    return (fraction) => {
      const pc = this.#pcs.get(mac ?? '');
      if (pc === undefined) return;
      const known = { mac: pc.mac, firmware: pc.firmware, address };
      const isWhole = fraction === 1 && SYSTEM_FILE.test(file);
      if (isWhole) this.#served.add(pc.mac);
      // The initrd fetches a few more files after the system.
      if (isWhole || pc.state === 'booting') this.#set({ ...known, state: 'booting' });
      else this.#set({ ...known, state: 'loading', file, percent: Math.floor(100 * fraction) });
    };
  }

  /** A PC that is rebooting is still a member for a while, so only one that has loaded the system can advance. */
  running(nodes: readonly RunningNode[], state: 'booted' | 'joined'): void {
    if (state === 'booted') this.#keyless = new Set(nodes.flatMap(({ macs }) => macs));
    for (const { name, macs, address } of nodes)
      for (const pc of macs.flatMap((mac) => this.#pcs.get(mac) ?? []))
        if (pc.state === 'booting' || pc.state === 'booted')
          this.#set({ ...pc, state, name, ...(address !== undefined && { address }) });
  }

  #set(pc: Pc): void {
    const before = this.#pcs.get(pc.mac);
    if (JSON.stringify(before) === JSON.stringify(pc)) return;
    this.#pcs.set(pc.mac, pc);
    this.#onChange(pc, before);
  }
}
