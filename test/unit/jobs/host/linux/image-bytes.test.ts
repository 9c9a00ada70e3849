import test from 'ava';
import { imageBytes, anonymousBytes, sampledImageBytes } from '#runtime/jobs/host/linux/image-bytes.ts';

test('the image estimate counts anonymous, shared and swapped memory, but not files or unused mappings', (t) => {
  const status = [
    'Name:\tawk',
    'VmSize:\t  900000 kB',
    'VmRSS:\t   41000 kB',
    'RssAnon:\t   28000 kB',
    'RssFile:\t    9000 kB',
    'RssShmem:\t    4000 kB',
    'VmSwap:\t     500 kB',
  ].join('\n');
  t.is(anonymousBytes(status), 32_500 * 1024);
});

test('the image estimate adds up all tasks and ignores one that has exited', (t) => {
  const single = imageBytes([process.pid]);
  t.true(single > 2 ** 20);
  t.true(imageBytes([process.pid, process.pid, 2 ** 22 + 1]) > 1.5 * single);
});

test("the estimate for thousands of tasks counts the typical one, and at least the job's memory", (t) => {
  const [exited, single] = [2 ** 22 + 1, imageBytes([process.pid])];
  const many = (pid: number) => Array.from({ length: 4000 }, () => pid);
  t.true(sampledImageBytes(many(process.pid), 0) > 2000 * single);
  t.is(sampledImageBytes([process.pid, ...many(exited)], 77), 77);
});
