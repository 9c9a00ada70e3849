// Makes releases from an archive that lacks the firmware.
import { existsSync } from 'node:fs';
import test from 'ava';
import { Workplace } from '../../helpers/builder/workplace.ts';
import { standInForMirror } from '../../helpers/builder/snapshot-stand-in.ts';

const standIn = await standInForMirror();
standIn.refuse = (file) => (file.includes('non-free-firmware') ? 404 : undefined);
const mirror = standIn.mirrorAt(new Date());
const place = new Workplace();

test.after.always(() => {
  standIn[Symbol.dispose]();
  place[Symbol.dispose]();
});

test.serial('release --strict names what is missing, and writes nothing', async (t) => {
  t.timeout(900_000);
  const { status, stderr } = await place.run('release', '--mirror', mirror, '--strict');
  t.not(status, 0);
  t.regex(stderr, /the release would be incomplete:[^]*- the image lacks the firmware of Realtek/);
  t.false(existsSync(place.path('release')));
});

test.serial('without --strict, the release is written, and --json lists what is missing', async (t) => {
  t.timeout(900_000);
  const { status, stdout, stderr } = await place.run('release', '--mirror', mirror, '--json');
  t.is(status, 0, stderr);
  const { leftOut } = JSON.parse(stdout.trim().split('\n').at(-1));
  t.regex(leftOut.join('\n'), /firmware of Realtek/);
  t.true(existsSync(place.path('release/plumpos.iso')));
});
