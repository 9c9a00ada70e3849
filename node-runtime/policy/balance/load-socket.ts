// The UDP socket in the overlay over which balancers exchange load messages.
import type { Log } from '../../common/base/log.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import type { Overlay } from '../../network/overlay/overlay.ts';

export interface LoadSocket extends Disposable {
  send(to: string, bytes: Buffer): void;
}

/** @param receive throws on a malformed datagram; `from` is an overlay address, which WireGuard authenticates */
export function openLoadSocket(
  overlay: Pick<Overlay, 'udpSocket'>,
  log: Log,
  receive: (from: string, bytes: Buffer) => void,
): LoadSocket {
  const socket = overlay.udpSocket(PORTS.load);
  socket.on('error', (error) => log.warn('the load socket reported an error', { error: error.message }));
  socket.on('message', (bytes, from) => {
    try {
      receive(from.address, bytes);
    } catch (error) {
      log.debug('refused a load datagram', { from: from.address, error: String(error) });
    }
  });
  let open = true;
  return {
    send(to, bytes) {
      // Send errors are ignored, because the membership protocol detects unreachable members.
      if (open) socket.send(bytes, PORTS.load, to, () => {});
    },
    [Symbol.dispose]() {
      open = false;
      socket.close();
    },
  };
}
