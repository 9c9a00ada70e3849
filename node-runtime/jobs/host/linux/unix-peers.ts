// Finds the unix sockets of a job that are connected to a process outside it.
import { openNamespace } from '../../../system/linux/net/netns.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';

/** A unix socket as `ss` lists it. */
export interface UnixSocket {
  readonly inode: number;
  /** Path, `@name`, or empty. */
  readonly name: string;
  /** The peer's inode, or 0 if there is no peer or the connection has not been accepted yet. */
  readonly peer: number;
}

/** Parses the output of `ss -xnaH`. */
export function parseUnixSockets(text: string): UnixSocket[] {
  return text.split('\n').flatMap((line) => {
    const [, name = '', inode = '', peer = ''] = /^(?:\S+\s+){4}(\S.*?) (\d+)\s+\S.* (\d+)\s*$/.exec(line) ?? [];
    return inode === '' ? [] : [{ inode: Number(inode), name: name === '*' ? '' : name, peer: Number(peer) }];
  });
}

/**
 * Maps the inodes of the sockets that lead out of the job to the peer's path, if it has one. An accepted socket belongs
 * to the network namespace of the process that connected, so one that was accepted from outside is not in the job's.
 * @param namespaceFile the job's network namespace
 * @param own the inodes of all unix sockets that the job holds
 */
export async function outsidePeers(
  namespaceFile: string,
  inodes: readonly number[],
  own: ReadonlySet<number>,
): Promise<ReadonlyMap<number, string>> {
  using namespace = openNamespace(namespaceFile);
  const inside = await namespace.run(listUnixSockets);
  const known = new Map(inside.map((socket) => [socket.inode, socket]));
  const outgoing = [...new Set(inodes)].flatMap((inode) => {
    const socket = known.get(inode);
    const leadsOutside = socket === undefined || (socket.peer !== 0 && !own.has(socket.peer));
    return leadsOutside ? [{ inode, peer: socket?.peer ?? 0 }] : [];
  });
  if (outgoing.length === 0) return new Map();
  const names = new Map([...inside, ...(await listUnixSockets())].map(({ inode, name }) => [inode, name]));
  return new Map(outgoing.map(({ inode, peer }) => [inode, names.get(peer) ?? names.get(inode) ?? '']));
}

/** The sockets of the current network namespace. */
export async function listUnixSockets(): Promise<UnixSocket[]> {
  return parseUnixSockets(await runCommand('ss', ['-xnaH']));
}
