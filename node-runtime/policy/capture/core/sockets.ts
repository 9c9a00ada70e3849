// Decides what becomes of a captured process's sockets. See "Sockets" in docs/internals/capture.md.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { NAMING_CALLS, PASSING_CALLS } from '../../../common/guesses/program-text.ts';
import { type Descriptor, descriptorsOf, OPEN, type ProcessTree } from './process.ts';
import type { Surroundings } from './surroundings.ts';

/** A `pair` and an `unused` socket are created anew. A `connection` stays with the deputy, which forwards it. */
export type SocketFate = 'pair' | 'unused' | 'connection' | Obstacle;

export function socketFate(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): SocketFate {
  const { fd, target, flags, socket = { obstacle: obstacle('socket-unknown', { fd }) } } = descriptor;
  const outsider = around.outsiders?.get(target);
  if ('obstacle' in socket) return socket.obstacle;
  if ((flags & OPEN.async) !== 0) return obstacle('signal-driven', { fd });
  if (outsider !== undefined) return obstacle('socket-shared', { fd, pid: outsider.pid });
  if ('unused' in socket) return 'unused';
  if (socket.addresses !== 'unix')
    return hasOtherEnd(socket.addresses, tree) ? obstacle('socket-loop', { fd }) : 'connection';
  // Until the peers have been read, any unnamed socket may be part of a pair.
  const isPair = !around.peers?.has(target) || peerOf(descriptor, tree, around) !== undefined;
  if (!socket.isNamed && isPair) return 'pair';
  const canCall = (names: readonly string[]) => names.some((name) => around.calls.has(name));
  if (canCall(PASSING_CALLS)) return obstacle('socket-passing', { fd });
  return socket.isNamed && canCall(NAMING_CALLS) ? obstacle('socket-named', { fd }) : 'connection';
}

/** The other end of a Unix socket, if the tree has it. */
export function peerOf({ target }: Descriptor, tree: ProcessTree, { peers }: Surroundings): Descriptor | undefined {
  const peer = peers?.get(target);
  return peer === undefined ? undefined : descriptorsOf(tree).find((other) => other.target === peer);
}

export function addressesOf({ socket }: Descriptor): string | undefined {
  return socket !== undefined && 'addresses' in socket ? socket.addresses : undefined;
}

/** The ports of this PC to which the tree is connected. */
export function localPeerPorts(tree: ProcessTree): number[] {
  return descriptorsOf(tree).flatMap((descriptor) => {
    const [from, , to, port] = addressesOf(descriptor)?.replaceAll('::ffff:', '').split(' ') ?? [];
    return to !== undefined && (to === from || to.startsWith('127.')) ? Number(port) : [];
  });
}

function hasOtherEnd(addresses: string, tree: ProcessTree): boolean {
  const plain = (text: string | undefined) => text?.replaceAll('::ffff:', '');
  const reversed = plain(addresses.replace(/^(\S+ \S+) (.*)$/, '$2 $1'));
  return descriptorsOf(tree).some((other) => plain(addressesOf(other)) === reversed);
}
