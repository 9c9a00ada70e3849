// Connects the NIC of a VM to a virtual switch through a Unix socket.

import net from 'node:net';
import { rm } from 'node:fs/promises';
import { encodeEthernet, EthernetReader } from './ethernet-stream.ts';
import type { Faults, Switch, SwitchPort } from './switch.ts';

/** A real card pads what it sends to this length. QEMU's cards do not, and the driver of an NE2000 drops the frame. */
const PADDED_BYTES = 60;

/** The socket for one NIC. A restarted VM connects to the same socket again. */
export interface PortSocket extends AsyncDisposable {
  /** For QEMU: `-netdev stream,server=off,addr.type=unix,addr.path=…` */
  readonly path: string;
  /** Changes the faults of this port. They persist when the VM restarts. */
  fault(faults: Partial<Faults>): void;
}

function padded(frame: Buffer): Buffer {
  return frame.length < PADDED_BYTES ? Buffer.concat([frame], PADDED_BYTES) : frame;
}

/** Listens on `path` for one NIC of the machine `owner`. */
export async function openPort(ethernet: Switch, owner: string, path: string): Promise<PortSocket> {
  const sockets = new Set<net.Socket>();
  let plugged: SwitchPort | undefined;
  let faults: Faults = { cut: false, loss: 0, delayMs: 0 };
  const server = net.createServer((socket) => {
    sockets.add(socket);
    const port = ethernet.plug(owner, {
      get waiting() {
        return socket.writableLength;
      },
      send: (frame) => void socket.write(encodeEthernet(padded(frame))),
    });
    port.faults = faults;
    plugged = port;
    const reader = new EthernetReader();
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const frame of reader.feed(chunk)) ethernet.receive(port, frame);
      } catch {
        socket.destroy();
      }
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      sockets.delete(socket);
      ethernet.unplug(port);
    });
  });
  await rm(path, { force: true });
  await new Promise<void>((resolve, reject) => server.once('error', reject).listen(path, resolve));
  return {
    path,
    fault(changes) {
      faults = { ...faults, ...changes };
      if (plugged) plugged.faults = faults;
    },
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
