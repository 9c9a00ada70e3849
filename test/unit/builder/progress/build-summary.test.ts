// Tests what the build summary says about the cluster secret.
import test from 'ava';
import { secretLines } from '#builder/progress/build-summary.ts';

test('the summary states exactly which outputs contain the cluster secret', (t) => {
  const summary = (noKey: boolean, pxeKey: boolean) =>
    secretLines({ 'no-key': noKey, 'pxe-key': pxeKey }, 'cluster.key').join(' ');
  t.regex(summary(true, false), /^The image holds no secret/);
  t.regex(summary(false, false), /has this medium can join/);
  t.notRegex(summary(false, false), /pxe/);
  t.regex(summary(false, true), /has this medium can join.*boot from the server of pxe\/ can join/);
  t.regex(summary(true, true), /^Anyone who can boot from the server of pxe\/ can join.*The ISO holds no secret/);
});
