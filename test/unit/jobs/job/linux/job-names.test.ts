// Detecting from resolv.conf what a job needs in order to resolve host names.
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { homeNames } from '#runtime/jobs/job/linux/job-names.ts';

test('a name server on a loopback address is detected', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-names-'));
  const file = path.join(directory, 'resolv.conf');
  const own = (text: string) => (writeFileSync(file, text), homeNames(file).ownResolver);
  t.false(own('search lan\nnameserver 192.168.1.1\n'));
  t.true(own('nameserver 127.0.0.53\noptions edns0\n'));
  t.true(own('nameserver 10.0.0.1\n\tnameserver\t127.0.0.1\n'));
  t.false(own('# nameserver 127.0.0.1\n'), 'a comment names no server');
  t.false(homeNames(path.join(directory, 'none')).ownResolver);
  rmSync(directory, { recursive: true });
});

test("a job gets home's resolver and search domains if it cannot read resolv.conf", (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-names-'));
  const link = `${directory}.link`;
  symlinkSync(path.join(directory, 'resolv.conf'), link);
  const names = (text: string) => (
    writeFileSync(path.join(directory, 'resolv.conf'), text), homeNames(link, directory)
  );
  t.deepEqual(names('nameserver 10.0.0.1\ndomain old\nsearch fritz.box  lan\n'), {
    ownResolver: true,
    search: 'fritz.box  lan',
  });
  t.deepEqual(names('# not connected yet\n'), { ownResolver: true });
  rmSync(directory, { recursive: true });
  rmSync(link);
});
