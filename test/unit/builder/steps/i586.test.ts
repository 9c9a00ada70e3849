// Tests the checks of the 32-bit build: the instruction scan, the kernel's configuration and the add-ons' programs.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import test, { type ExecutionContext } from 'ava';
import { StepCache } from '#builder/cache/step-cache.ts';
import type { TarEntry } from '#builder/formats/tar-entry.ts';
import { openTools } from '#builder/host/open-tools.ts';
import { ignoredSettings } from '#builder/steps/i586/compile-kernel.ts';
import { scanPrograms } from '#builder/steps/i586/scan-instructions.ts';
import { inspectContent } from '#builder/steps/inspect-content.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

const tools = await openTools('image', { env: process.env, notice: () => {} });

/** Returns the path of a 32-bit object file with these instructions. */
async function assemble(t: ExecutionContext, code: string): Promise<string> {
  const object = path.join(folderWith(t, []), 'code.o');
  await tools.run('as', ['--32', '-o', object], { input: `.globl _start\n_start: ${code}\n` });
  return object;
}

async function scan(t: ExecutionContext, code: string): Promise<unknown> {
  const object = await assemble(t, code);
  const objdump = { run: (_: string, args: readonly string[]) => tools.run('objdump', args) };
  return await scanPrograms(new StepCache(path.dirname(object)), objdump, new Map([['sample', object]]));
}

test('the scan accepts what a Pentium runs', async (t) => {
  await t.notThrowsAsync(
    scan(t, 'cmpxchg8b (%eax); rdtsc; cpuid; nop; xchg %ax,%ax; pause; fsqrt; fucompp; cmove: jmp cmove'),
  );
});

test('the scan names a program with an instruction of a later CPU', async (t) => {
  const newer = [
    'cmove %eax,%ebx',
    'fcomip',
    'fcmovb %st(1),%st',
    'nopl (%eax)',
    'nopw %cs:0(%eax,%eax,1)',
    'endbr32',
    'fisttpl (%eax)',
    'mfence',
    'paddb %mm0,%mm1',
    'movups %xmm0,(%eax)',
  ];
  for (const code of newer)
    await t.throwsAsync(
      scan(t, `nop; ${code}`),
      { message: /^sample would not run on a 586: it has .* at 0x1$/ },
      code,
    );
});

test('settings that Kconfig dropped or overrode are found', (t) => {
  const config = 'CONFIG_A=y\nCONFIG_B=m\n# CONFIG_C is not set\nCONFIG_D=y\nCONFIG_EE=y\n';
  const settings = ['CONFIG_A=y', 'CONFIG_B=y', 'CONFIG_C=y', 'CONFIG_D=n', 'CONFIG_E=n'];
  t.deepEqual(ignoredSettings(settings, config), ['CONFIG_B=y', 'CONFIG_C=y', 'CONFIG_D=n']);
});

test("an add-on's 32-bit program is foreign to the 64-bit image, and its needs are read for the 32-bit one", async (t) => {
  const object = await assemble(t, 'ret');
  const [library, program] = [`${object}.so`, `${object}.out`];
  await tools.run('ld', ['-m', 'elf_i386', '-shared', '-soname', 'libx.so.1', object, '-o', library]);
  await tools.run('ld', ['-m', 'elf_i386', '-dynamic-linker', '/lib/ld-linux.so.2', object, library, '-o', program]);
  const inspect = (file: string, arch: 'amd64' | 'i586') => {
    const bytes = readFileSync(file);
    const entry: TarEntry = {
      path: 'usr/bin/x',
      kind: 'file',
      mode: 0o755,
      size: bytes.length,
      uid: 0,
      gid: 0,
      mtime: 0,
    };
    return inspectContent(entry, () => Readable.from([bytes]), arch);
  };
  t.deepEqual(await inspect(program, 'i586'), {
    needed: ['libx.so.1'],
    interpreter: '/lib/ld-linux.so.2',
    runPath: [],
  });
  t.is(await inspect(program, 'amd64'), 'foreign');
  t.is(await inspect('/bin/true', 'i586'), 'foreign');
});
