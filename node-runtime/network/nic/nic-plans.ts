// Decides for each NIC whether it uses DHCP, a fixed address or no address.
import { readFileSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../common/base/errors.ts';
import type { NodeConfig } from '../../common/model/member/node-config.ts';
import { parseAddressArgument } from '../../common/model/net/static-address.ts';
import type { NicPlan } from './managed-nic.ts';

/**
 * Plans come from the kernel command line and from addresses typed at the console. A typed address takes precedence,
 * and is saved in RAM so that it survives a restart of the agent.
 */
export class NicPlans {
  /** One error message for each argument that is not a valid address. */
  readonly problems: string[] = [];
  readonly #fixed = new Map<string, NicPlan>();
  readonly #typed = new Map<string, string>();
  readonly #noDhcp: boolean;
  readonly #file: string;

  constructor({ addresses, noDhcp }: Pick<NodeConfig, 'addresses' | 'noDhcp'>, file: string) {
    this.#noDhcp = noDhcp;
    this.#file = file;
    for (const argument of [...addresses, ...this.#readTyped()]) this.#addFixed(argument);
  }

  /** The NICs that have a fixed address. */
  get fixedNics(): readonly string[] {
    return [...this.#fixed.keys()];
  }

  planFor(name: string): NicPlan {
    return this.#fixed.get(name) ?? { kind: this.#noDhcp ? 'none' : 'dhcp' };
  }

  /** Records an address that was typed at the console. */
  setTyped(name: string, cidr: string, gateway: string | undefined): void {
    const argument = `${name}:${cidr}${gateway === undefined ? '' : `:${gateway}`}`;
    this.#addFixed(argument);
    this.#typed.set(name, argument);
    writeFileSync(this.#file, JSON.stringify([...this.#typed.values()]));
  }

  #addFixed(argument: string): void {
    try {
      const { nic, ...address } = parseAddressArgument(argument);
      this.#fixed.set(nic, { kind: 'static', ...address });
    } catch (error) {
      this.problems.push(messageOf(error));
    }
  }

  #readTyped(): string[] {
    try {
      const typed: unknown = JSON.parse(readFileSync(this.#file, 'utf8'));
      const texts = Array.isArray(typed) ? typed.filter((item) => typeof item === 'string') : [];
      for (const text of texts) this.#typed.set(text.split(':')[0] ?? '', text);
      return texts;
    } catch {
      // No address has been typed since boot.
      return [];
    }
  }
}
