// The warning that `plumpos run` prints for a snap.
import test from 'ava';
import { programRemarks } from '#runtime/jobs/home/linux/program-remarks.ts';

test('a snap gets a warning that names it, but the snap command and other programs get none', (t) => {
  // The deputy resolves the link /snap/bin/blender before it reports the file.
  t.regex(programRemarks('blender', '/usr/bin/snap', '/').join('\n'), /^blender is a snap, .*cannot start in a job/);
  t.deepEqual(programRemarks('/usr/bin/snap', '/usr/bin/snap', '/'), []);
  t.deepEqual(programRemarks('sh', '/bin/sh', '/'), []);
});
