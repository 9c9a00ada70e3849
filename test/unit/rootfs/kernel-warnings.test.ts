// Which kernel messages a node's hardware report copies once jobs may have run.
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';

const SCRIPT = path.resolve(import.meta.dirname, '../../../rootfs/initrd/lib/plumpos/report.sh');
const FAULTS = [
  'e1000e 0000:00:19.0 eth0: Detected Hardware Unit Hang:',
  'Memory failure: 0x1234: recovery action for dirty LRU page: Recovered',
  'critical medium error, dev sr0, sector 100',
  'usb usb1-port2: disabled by hub (EMI?), re-enabling...',
  'NMI: PCI system error (SERR) for reason a1 on CPU 0.',
  '{1}[Hardware Error]: Hardware error from APEI Generic Hardware Error Source: 1',
  'irq 16: nobody cared (try booting with the "irqpoll" option)',
  'DMAR: [DMA Read NO_PASID] Request device [02:00.0] fault addr 0x0',
];
const ABOUT_JOBS = [
  'thermal invoked oom-killer: gfp_mask=0x140cca, order=0',
  'Memory failure: 0x1234: Sending SIGBUS to secret:77 due to hardware memory corruption',
  'traps: secret[77] general protection fault',
];

test('the report has the faults of hardware, and no line that names a program', async (t) => {
  const input = [...ABOUT_JOBS, ...FAULTS].map((line) => `<3>[   50.1] ${line}\n`).join('');
  const script = '. "$0"; words() { echo 10; }; dmesg() { cat; }; kernel_warnings';
  const { stdout } = await execa('sh', ['-c', script, SCRIPT], { input });
  t.deepEqual(stdout.split('\n'), [...FAULTS, '(3 later lines are left out, because they may name a job)']);
});
