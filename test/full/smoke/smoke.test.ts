// `plumpos boot --smoke` with a good image, one without a key, and a damaged one.
import { readdirSync, readFileSync } from 'node:fs';
import test from 'ava';
import { damagedImage } from '../../helpers/builder/damaged-image.ts';
import { buildOtherImage } from '../../helpers/builder/other-image.ts';
import { BootCommand } from '../../helpers/builder/run-boot.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';

test.serial('the image passes the smoke test, which leaves no file', async (t) => {
  using boot = new BootCommand(['--smoke']);
  t.is(await boot.ended, 0, boot.errors);
  t.deepEqual(readdirSync(boot.folder), ['final']);
});

test.serial('an image without a key passes too', async (t) => {
  using image = await buildOtherImage();
  using boot = new BootCommand(['--smoke', '--json', '--nic-model', 'rtl8139', image.iso]);
  t.is(await boot.ended, 0, boot.errors);
  t.deepEqual(boot.events.at(-1), { event: 'result', ok: true });
});

test.serial('a failed smoke test names the cause, and keeps the screens and logs', async (t) => {
  using place = new Workplace();
  using boot = new BootCommand(['--smoke', await damagedImage(place, 'plumpos/root.squashfs')]);
  t.not(await boot.ended, 0);
  t.regex(boot.errors, /failed while booting two PCs from sticks: the medium is damaged/);
  const kept = (name) => readFileSync(`${boot.folder}/plumpos-smoke/${name}`, 'latin1');
  for (const pc of ['pc1', 'pc2']) {
    t.regex(kept(`${pc}-screen.png`), /^.PNG/);
    t.regex(kept(`${pc}-console.txt`), /plumpos: (initrd|medium|error)|boot:/);
  }
});
