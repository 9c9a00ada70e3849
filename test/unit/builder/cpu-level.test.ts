// `build --cpu-level` must reach the kernel on every boot path.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { kernelFiles } from '#builder/lab/pxe-root.ts';
import { makeBootMenu } from '#builder/plan/boot-menu.ts';
import { CPU_LEVELS, type CpuLevel, cpuLevelArgument } from '#builder/plan/cpu-level.ts';
import { renderMenu } from '#builder/render/menus.ts';

function menuOf(cpuLevel: CpuLevel | undefined) {
  const kernels = [{ name: 'linux', release: '6.12.0' }];
  return makeBootMenu({ version: '1.0.0', id: '0123', kernels, addons: false, cpuLevel });
}

for (const level of [...CPU_LEVELS, undefined])
  test(`every boot loader and the lab pass the argument of CPU level ${level ?? 'none'}`, (t) => {
    const pxe = mkdtempSync(path.join(os.tmpdir(), 'plumpos-test-'));
    t.teardown(() => rmSync(pxe, { recursive: true }));
    writeFileSync(path.join(pxe, 'plumpos.ipxe'), renderMenu('ipxe', menuOf(level)));
    const forms = ['isolinux', 'grub', 'grubNet', 'pxelinux', 'ipxe'] as const;
    const texts = [...forms.map((form) => renderMenu(form, menuOf(level))), kernelFiles(pxe, 'x=y').append];
    for (const text of texts) t.is(/clearcpuid=\S+/.exec(text)?.[0], level && cpuLevelArgument(level), text);
  });

test('the kernel reads the whole list of each level', (t) => {
  for (const level of CPU_LEVELS) t.regex(cpuLevelArgument(level), /^clearcpuid=[a-z0-9_,]{1,127}$/);
});
