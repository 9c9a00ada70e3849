// The lines that are written to the NFS server's caches.
import test from 'ava';
import { addressLine, allowLines, domainOf, pseudoRootLines, refuseLines } from '#runtime/exports/linux/rpc-caches.ts';

const directory = { path: '/run/x/3/my disk', fsid: 770, uid: 1000, gid: 100, readOnly: false, subtreeCheck: true };

test("an export squashes root to the job's user and enables the subtree check", (t) => {
  const lines = allowLines('fd00::2', directory).map((entry) => `${entry.cache}: ${entry.line}`);
  t.deepEqual(lines, [
    String.raw`nfsd.export: mfd00..2 /run/x/3/my\040disk 2147483647 8710 1000 100 770`,
    String.raw`nfsd.fh: mfd00..2 1 \x02030000 2147483647 /run/x/3/my\040disk`,
  ]);
});

test('read-only exports and exports without a subtree check get their flags', (t) => {
  const flags = (change: object) => Number(allowLines('fd00::2', { ...directory, ...change })[0]?.line.split(' ')[3]);
  t.is(flags({ readOnly: true }), 8711);
  t.is(flags({ subtreeCheck: false }), 9734);
});

test('refusing an export writes negative entries for the same keys', (t) => {
  const [handle, exported] = refuseLines('fd00::2', directory).map((entry) => entry.line);
  t.is(exported, String.raw`mfd00..2 /run/x/3/my\040disk 2147483647`);
  t.is(handle, String.raw`mfd00..2 1 \x02030000 2147483647`);
  const gone = refuseLines('fd00::2', { ...directory, path: undefined });
  t.deepEqual(
    gone.map((entry) => entry.line),
    [handle],
    'a mount that is gone has no path to refuse',
  );
});

test('an address belongs to one domain, which sees the pseudo root read-only as nobody', (t) => {
  t.is(addressLine('fd00::2').line, `nfsd fd00::2 2147483647 ${domainOf('fd00::2')}`);
  t.is(pseudoRootLines('fd00::2', '/run/x')[0]?.line, 'mfd00..2 /run/x 2147483647 74763 65534 65534 0');
});
