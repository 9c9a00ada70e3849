// Connects the direct calls to their UDP port.
import { createSocket } from 'node:dgram';
import type { Log } from '../../common/base/log.ts';
import { openDeviceSocket } from '../../system/linux/net/device-socket.ts';
import { muteSocket } from '../../system/linux/net/socket-filter.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import { DirectCalls, type DirectCallsDeps } from './direct-calls.ts';
import { FloodGuard } from './wire/flood-guard.ts';

export type DirectPort = Pick<DirectCalls, 'call'> & Disposable;

/** The socket is bound to no NIC, so calls follow the routes, also into a VPN. */
export function openDirectPort(deps: Omit<DirectCallsDeps, 'send'> & { readonly log: Log }): DirectPort {
  const fd = openSocket(deps.log);
  const socket = createSocket('udp4');
  const floods = new FloodGuard(deps.clock, (isMuted) => muteSocket(fd, isMuted));
  let isClosed = false;
  const calls = new DirectCalls({
    ...deps,
    // An address without a route looks like one that does not answer.
    send: (bytes, { address, port }) => void (isClosed || socket.send(bytes, port, address, () => {})),
  });
  socket.on('error', (error) => deps.log.warn('the socket for direct calls has failed', { error: error.message }));
  socket.on('message', (bytes, from) => floods.count() || calls.receive(bytes, from));
  socket.bind({ fd, exclusive: true });
  return {
    call: (...args) => calls.call(...args),
    [Symbol.dispose]() {
      isClosed = true;
      calls[Symbol.dispose]();
      floods[Symbol.dispose]();
      socket.close();
    },
  };
}

function openSocket(log: Log): number {
  try {
    return openDeviceSocket('', PORTS.direct);
  } catch {
    log.warn(`another program has UDP port ${PORTS.direct}, so --peer cannot name this member`);
    return openDeviceSocket('', 0);
  }
}
