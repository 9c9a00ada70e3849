import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import { acceleratorWorks, chooseAccelerator } from '#builder/lab/kvm-probe.ts';
import { vmToolsOf } from '#builder/lab/vm-tools.ts';
import { imageKernel } from '../helpers/boots.ts';

const tools = async () => vmToolsOf(await openTools('vm', { env: process.env, notice: () => {} }));

test('an accelerator counts only when it runs Linux: one that refuses, hangs or ends early does not', async (t) => {
  const real = await tools();
  t.true(await acceleratorWorks(real, 'tcg', imageKernel, 120_000));
  t.false(await acceleratorWorks(real, 'xen', imageKernel, 60_000));
  // As /dev/kvm does on some machines: everything starts, and nothing happens any more.
  const instead = (script: string) => ({ ...real, qemu: { file: '/bin/sh', args: ['-c', script, 'sh'] } });
  t.false(await acceleratorWorks(instead('exec sleep 600'), 'kvm', imageKernel, 300));
  // On others the PC resets itself once the firmware is done, and QEMU ends well.
  t.false(await acceleratorWorks(instead('echo Probing EDD'), 'kvm', imageKernel));
});

test('the answer is kept until the machine is started again, and can be given', async (t) => {
  const cache = mkdtempSync(path.join(os.tmpdir(), 'plumpos-accel-'));
  const chosen = await chooseAccelerator(await tools(), cache, {}, imageKernel);
  const kept = readFileSync(path.join(cache, 'linux-accelerator'), 'utf8');
  const [boot] = kept.split(' ');
  t.is(boot, readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim());
  t.is(await chooseAccelerator(await tools(), cache, {}, imageKernel), chosen);
  t.is(await chooseAccelerator(await tools(), cache, { PLUMPOS_ACCEL: 'tcg' }, imageKernel), 'tcg');
  rmSync(cache, { recursive: true });
});
