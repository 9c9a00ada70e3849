// Tests which paths a restore changes, as read from CRIU's images.
import test from 'ava';
import { changedPaths } from '#runtime/system/criu/wire/changed-paths.ts';
import { bytesField, imageOf, varintField } from '#runtime/system/criu/wire/encode.ts';

const text = (number: number, value: string) => bytesField(number, Buffer.from(value, 'latin1'));
const message = (number: number, ...fields: Buffer[]) => bytesField(number, Buffer.concat(fields));
const file = (id: bigint, flags: bigint, name: string) =>
  Buffer.concat([varintField(2, id), message(3, varintField(2, flags), text(6, name))]);
const mapping = (id: bigint, flags: bigint) => message(14, varintField(4, id), varintField(10, flags));

test('files count if they are open or mapped for writing, and sockets if they have a path', (t) => {
  const files = imageOf(1, [
    file(1n, 0o100000n, '/read'),
    file(2n, 0o102001n, '/appended'),
    file(3n, 0n, '/mapped'),
    file(4n, 0n, '/library'),
    message(16, text(11, '/tmp/socket\0')),
    message(16, text(11, '../relative\0'), text(14, '/home/alice/work')),
    message(16, text(11, '\0abstract')),
    message(16, text(11, '')),
  ]);
  const memory = imageOf(2, [Buffer.concat([mapping(3n, 2n), mapping(4n, 0n)])]);
  t.deepEqual(changedPaths(files, [memory]), ['/appended', '/mapped', '/tmp/socket', '/home/alice/relative']);
});
