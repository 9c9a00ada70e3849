// Checks that the ISO does not depend on where the file system has put its source files.
import { readFileSync, renameSync } from 'node:fs';
import test from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import { writeIso } from '#builder/host/xorriso.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';

test('an ISO has the same bytes after two of its files have swapped their inodes', async (t) => {
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  using place = new Workplace();
  place.write('tree/isolinux/isolinux.bin', readFileSync(tools.path('usr/lib/ISOLINUX/isolinux.bin')));
  place.write('tree/boot/efi.img', Buffer.alloc(2048));
  const build = async (name: string) => {
    const files = ['a', 'b'];
    for (const file of files) place.write(`tree/${file}`, file);
    const out = place.path(name);
    await writeIso(tools, { tree: place.path('tree'), files, out, volume: 'TEST', epoch: 1e9, uefi: true });
    return readFileSync(out);
  };

  const first = await build('first.iso');
  renameSync(place.path('tree/a'), place.path('swap'));
  renameSync(place.path('tree/b'), place.path('tree/a'));
  renameSync(place.path('swap'), place.path('tree/b'));
  t.true(first.equals(await build('second.iso')));
});
