// The local socket through which `plumpos serve` tells `plumpos admit` which PCs it has booted, and the agent its ports.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { json } from 'node:stream/consumers';
import { integer, list, object, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { peerUid } from '../../system/linux/net/peer-credentials.ts';
import type { BootRecord } from './hand-over.ts';

/** An abstract name leaves no file behind. It has no permissions either, so each side checks that the other is root. */
const ADDRESS = '\0plumpos-serve';

const decodeRecord = object({
  keys: object({ secret: text(), public: text() }),
  macs: list(text(), 65_536),
  serving: object({ nic: text(), port: integer() }),
});

/** The caller must still be root. @throws PlumpError PLUMP_BUSY if another server runs */
export async function offerBootRecord(record: () => BootRecord): Promise<Disposable> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    if (peerUid(socket) === 0) socket.end(JSON.stringify(record()));
    else socket.destroy();
  });
  await once(server.listen(ADDRESS), 'listening').catch((cause: unknown) => {
    throw new PlumpError('PLUMP_BUSY', "another 'plumpos serve' is running on this machine", { cause });
  });
  return { [Symbol.dispose]: () => void server.close() };
}

/** @throws PlumpError PLUMP_INPUT if no server runs, or PLUMP_DENIED if root did not start it */
export async function readBootRecord(): Promise<BootRecord> {
  const socket = connect(ADDRESS);
  await once(socket, 'connect').catch((cause: unknown) => {
    throw new PlumpError('PLUMP_INPUT', "'plumpos serve' is not running, so no PCs are known to have booted from it", {
      cause,
      hint: "admit each node with the code on its screen: 'sudo plumpos admit CODE'",
    });
  });
  if (peerUid(socket) === 0) return decodeRecord(await json(socket), 'the answer of plumpos serve');
  socket.destroy();
  throw new PlumpError('PLUMP_DENIED', "a program that root did not start poses as 'plumpos serve'");
}
