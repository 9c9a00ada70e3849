// The minimum RAM must be the same in the boot scripts and in the build's output.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { MIN_RAM_BY_ARCH } from '#builder/plan/arch.ts';

const root = path.resolve(import.meta.dirname, '../../../..');

test('a PC with too little RAM shows the same minimum that the build prints', (t) => {
  const script = readFileSync(path.join(root, 'rootfs/initrd/lib/plumpos/layers.sh'), 'utf8');
  const shown = [...script.matchAll(/at least (\d+) MB \((\d+) MB when it starts by network\)/g)];
  t.deepEqual(
    shown.map(([, disc, network]) => [Number(disc), Number(network)]),
    Object.values(MIN_RAM_BY_ARCH).map(({ cd, pxe }) => [cd, pxe]),
  );
});
