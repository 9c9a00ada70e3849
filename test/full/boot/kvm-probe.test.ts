// The accelerator probe accepts only an accelerator that really boots Linux, and caches its result.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import { acceleratorWorks, chooseAccelerator } from '#builder/lab/kvm-probe.ts';
import { vmToolsOf } from '#builder/lab/vm-tools.ts';
import { imageKernel } from '../../helpers/builder/boots.ts';

const tools = async () => vmToolsOf(await openTools('vm', { env: process.env, notice: () => {} }));

test('the probe accepts an accelerator that boots Linux, and rejects one that fails, hangs or exits early', async (t) => {
  const real = await tools();
  t.true(await acceleratorWorks(real, 'tcg', imageKernel, 120_000));
  t.false(await acceleratorWorks(real, 'xen', imageKernel, 60_000));
  // On some machines QEMU starts with /dev/kvm and then hangs.
  const instead = (script: string) => ({ ...real, qemu: { file: '/bin/sh', args: ['-c', script, 'sh'] } });
  t.false(await acceleratorWorks(instead('exec sleep 600'), 'kvm', imageKernel, 300));
  // On others the VM resets after the firmware, and QEMU exits with status 0.
  t.false(await acceleratorWorks(instead('echo Probing EDD'), 'kvm', imageKernel));
});

test('the result of the probe is cached until the next reboot, and PLUMPOS_ACCEL overrides it', async (t) => {
  const cache = mkdtempSync(path.join(os.tmpdir(), 'plumpos-accel-'));
  t.teardown(() => rmSync(cache, { recursive: true }));
  const file = path.join(cache, 'linux-accelerator');
  const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  // This QEMU fails at once, so a probe answers tcg on every machine and kvm can only come from the cache.
  const failing = { ...(await tools()), qemu: { file: '/bin/false', args: [] } };
  const choose = (env = {}) => chooseAccelerator(failing, cache, env, imageKernel);

  writeFileSync(file, `${bootId} kvm\n`);
  t.is(await choose(), 'kvm');
  t.is(await choose({ PLUMPOS_ACCEL: 'tcg' }), 'tcg');

  writeFileSync(file, 'an-earlier-boot kvm\n');
  t.is(await choose(), 'tcg');
  t.is(readFileSync(file, 'utf8'), `${bootId} tcg\n`);
  t.is(await choose({ PLUMPOS_ACCEL: 'kvm' }), 'kvm');
});
