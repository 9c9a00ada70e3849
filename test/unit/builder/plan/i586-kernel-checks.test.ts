// The check of a kernel for the 32-bit image.
import test from 'ava';
import { findingsForI586 } from '#builder/plan/i586-kernel-checks.ts';
import { checkKernel } from '#runtime/common/model/kernel-needs.ts';

test('a 32-bit kernel gets no warning about migration, the guard or Secure Boot', (t) => {
  const findings = checkKernel({ release: '6.1.0', config: new Map(), signed: false });
  const kept = findingsForI586(findings, undefined);
  t.deepEqual(
    findings.filter((finding) => !kept.includes(finding)).map(({ feature }) => feature),
    ['unlike CPUs', 'moving jobs', 'pre-copy', 'moving sockets', 'Secure Boot'],
  );
});
