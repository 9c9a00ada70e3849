// Keeps the names and MAC addresses of all nodes that a head has seen in its state directory.
import path from 'node:path';
import { integer, object } from '../../common/base/decoder.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { loadState } from '../../system/linux/files/state-file.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { decodeKnownNodes, type KnownNode } from '../../common/model/member/power.ts';
import { nodesThatAreUp, withNodes } from './core/known-nodes.ts';

const VERSION = 1;
/** The format of nodes.json. */
const decodeNodesFile = object({ version: integer(VERSION, VERSION), nodes: decodeKnownNodes });

/** The file is read for each use, so that its owner can remove a node from it. */
export class NodeMemory {
  readonly #file: string;
  readonly #log: Pick<Log, 'warn'>;
  /** The nodes that were up at the last write. */
  #written = new Set<string>();

  constructor(stateDirectory: string, log: Pick<Log, 'warn'>) {
    this.#file = path.join(stateDirectory, 'nodes.json');
    this.#log = log;
  }

  list(): readonly KnownNode[] {
    return loadState(this.#file, decodeNodesFile, this.#log)?.nodes ?? [];
  }

  /** Stores the nodes that are up, if one of them is new. */
  see(members: readonly NodeView[]): void {
    const seen = nodesThatAreUp(members);
    const keys = seen.map(({ name, macs }) => [name, ...macs].join(' '));
    if (keys.every((key) => this.#written.has(key))) return;
    this.#written = new Set(keys);
    try {
      const nodes = withNodes(this.list(), seen);
      writeDurably(this.#file, `${JSON.stringify({ version: VERSION, nodes }, null, 1)}\n`, 0o600);
    } catch (error) {
      this.#log.warn('cannot store the MAC addresses of the nodes', { error: messageOf(error) });
    }
  }
}
