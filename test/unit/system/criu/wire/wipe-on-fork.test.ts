import test from 'ava';
import { bytesField, imageOf, varintField } from '#runtime/system/criu/wire/encode.ts';
import { parseWipeOnFork, withWipeOnFork } from '#runtime/system/criu/wire/wipe-on-fork.ts';

const SMAPS = `00400000-00401000 rw-p 00000000 00:00 0
Size:                  4 kB
KernelPageSize:        4 kB
VmFlags: rd wr mr mw me ac wf sd
7f0000001000-7f0000002000 r--p 00000000 08:01 12    /tmp/VmFlags: wf
Size:                  4 kB
VmFlags: rd mr mw me
7ffff7fbc000-7ffff7fbd000 rw-p 00000000 00:00 0
Size:                  4 kB
MMUPageSize:           4 kB
VmFlags: rd wr mr mw me nr wf dd dp
`;

test('the wipe-on-fork mappings are found in smaps', (t) => {
  t.deepEqual([...parseWipeOnFork(SMAPS)], [0x40_0000n, 0x7fff_f7fb_c000n]);
  t.is(parseWipeOnFork('').size, 0);
});

const [PRIVATE, DROPPABLE] = [0x22n, 0x28n];
const [DONT_DUMP, WIPE] = [1n << 16n, 1n << 18n];

function mapping(start: bigint, flags: bigint, madvise?: bigint): Buffer {
  const advice = madvise === undefined ? [] : [varintField(9, madvise)];
  return bytesField(14, Buffer.concat([varintField(1, start), varintField(6, flags), ...advice]));
}

const image = (...mappings: Buffer[]) =>
  imageOf(7, [Buffer.concat([varintField(1, 0x1000n), ...mappings, varintField(15, 1n)])]);

test('marked mappings keep their other advice, droppable ones become private, and the rest is unchanged', (t) => {
  const before = image(mapping(1n, PRIVATE), mapping(2n, PRIVATE), mapping(3n, DROPPABLE, DONT_DUMP));
  const after = image(mapping(1n, PRIVATE, WIPE), mapping(2n, PRIVATE), mapping(3n, PRIVATE, DONT_DUMP | WIPE));
  t.deepEqual(withWipeOnFork(before, new Set([1n, 3n])), after);
  t.deepEqual(withWipeOnFork(after, new Set([1n, 3n])), after);
});
