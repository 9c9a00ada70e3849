// Forwards a local TCP port to a port of a lab's head, as `ssh -L` would. The lab's network has no gateway.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { attachLab } from '#builder/lab/control/control-client.ts';
import type { LabUnderTest } from './lab.ts';

/** Connects its standard input and output to the address and port in its argument. */
const RELAY_SCRIPT = [
  'use IO::Socket::INET; my $server = IO::Socket::INET->new($ARGV[0]) or die $!; $| = 1;',
  'if (fork) { print $_ while sysread $server, $_, 65536 }',
  'else { print $server $_ while sysread STDIN, $_, 65536; shutdown $server, 2 }',
].join(' ');
const LIFE_SECONDS = 3600;

export async function tunnelTo(
  lab: LabUnderTest,
  name: string,
  port: number,
  address = '127.0.0.1',
): Promise<Disposable & { port: number }> {
  const sockets = new Set<Socket>();
  const forward = async (socket: Socket) => {
    sockets.add(socket.on('error', () => {}));
    const argv = ['perl', '-e', RELAY_SCRIPT, `${address}:${port}`];
    const session = await attachLab(lab.folder, { verb: 'exec', name, argv, tty: false, seconds: LIFE_SECONDS });
    socket.pipe(session.on('error', () => socket.destroy())).pipe(socket);
    socket.on('close', () => session.destroy());
  };
  const server = createServer((socket) => void forward(socket).catch(() => socket.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
