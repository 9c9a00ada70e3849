// Packs archives that real tar and real compressors made, and reads the resulting squashfs back.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { openTools } from '#builder/host/open-tools.ts';
import type { BaseKind } from '#builder/plan/addon-owners.ts';
import { findAddons } from '#builder/plan/addon-sources.ts';
import { packAddons } from '#builder/steps/pack-addons.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';
import { makeTar } from '../../../helpers/builder/tarballs.ts';

const tools = await openTools('image', { env: process.env, notice: () => {} });
const BASE = new Map<string, BaseKind>([
  ...['bin', 'sbin', 'lib', 'lib64', 'usr/lib64/ld-linux-x86-64.so.2'].map((name) => [name, 'link'] as const),
  ...['usr', 'usr/bin', 'usr/lib', 'run'].map((name) => [name, 'folder'] as const),
  ['usr/lib/x86_64-linux-gnu/libc.so.6', 'file'],
]);
/** Shell functions that run the pinned tools, which the machine itself may lack. */
const TOOL_FUNCTIONS = ['xz', 'zstd', 'pzstd', 'bzip2', 'patchelf'].map((name) => {
  const { file, args } = tools.command(name);
  return `${name}() { ${[file, ...args].map((arg) => `'${arg}'`).join(' ')} "$@"; }`;
});

/** Runs a script in a new directory that contains `t/opt/f` and `packages/`, and returns that directory. */
function prepare(t: ExecutionContext, script: string): string {
  const cwd = folderWith(t, ['packages/list', 't/opt/f']);
  execFileSync('bash', ['-ec', [...TOOL_FUNCTIONS, 'umask 022; echo hello >t/opt/f', script].join('\n')], { cwd });
  return cwd;
}

async function pack(cwd: string, names: readonly string[] = ['a'], suite = 'trixie') {
  writeFileSync(path.join(cwd, 'packages/list'), names.map((name) => `cdrom:${name}\n`).join(''));
  const out = path.join(cwd, 'addons.squashfs');
  const shop = { tools, epoch: 1_700_000_000, compress: 'zstd', signal: new AbortController().signal } as const;
  const { warnings } = await packAddons(shop, findAddons(cwd, undefined, undefined), { suite, paths: BASE }, out);
  const listing = (await tools.run('unsquashfs', ['-lln', out])).stdout
    .split('\n')
    .filter((line) => /^[-l]/.test(line));
  return {
    warnings: warnings.map((warning) => warning.replace('packages/list:1: a: ', '')),
    /** Files and symbolic links as `PATH` or `PATH -> TARGET`. */
    names: listing.map((line) => line.replace(/^.*?squashfs-root\//, '')),
    listing: listing.join('\n'),
    read: async (file: string) => (await tools.run('unsquashfs', ['-cat', out, file])).stdout,
  };
}

async function rejects(t: ExecutionContext, script: string, message: RegExp): Promise<void> {
  await t.throwsAsync(pack(prepare(t, script)), { code: 'PLUMP_PACKAGE', message }, script);
}

const COMPRESSORS = [
  'cat',
  'gzip',
  'bzip2',
  'xz',
  'xz -F lzma',
  'zstd',
  'zstd --long=28',
  'pzstd -q',
  'zstd --format=lz4',
];

for (const compressor of COMPRESSORS)
  test.serial(`a tarball written by '${compressor}' is read under any name, and rejected if truncated`, async (t) => {
    const cwd = prepare(
      t,
      `seq 30000 >t/opt/f; tar -C t -c . | ${compressor} >whole; ln -s ../whole packages/a.tar.xz
       head -c $(($(wc -c <whole) / 2)) whole >packages/half`,
    );
    const { read } = await pack(cwd, ['a.tar.xz']);
    t.is(await read('opt/f'), readFileSync(path.join(cwd, 't/opt/f'), 'utf8').trimEnd());
    await t.throwsAsync(pack(cwd, ['half']), { message: /^packages\/list:1: half is damaged/ });
  });

test.serial('all tar formats, volume labels, incremental archives and repeated arguments are read', async (t) => {
  for (const options of ['-H v7', '-H ustar', '-H oldgnu', '-H pax', '-V label', '-H pax -V label', '-G', './opt/f']) {
    const { names, read } = await pack(prepare(t, `tar -C t -cf packages/a ${options} .`));
    t.deepEqual([names, await read('opt/f')], [['opt/f'], 'hello'], options);
  }
});

test.serial('long and non-ASCII names, large owner IDs and mode 0000 arrive unchanged', async (t) => {
  const name = `Grüße ${'x'.repeat(150)}`;
  for (const format of ['gnu', 'pax']) {
    const script = `mv t/opt/f 't/opt/${name}'
      tar -C t -H ${format} --owner=:1234567890 --group=:300000 --mode=0 --mtime=2100-01-01 -cf packages/a 'opt/${name}'`;
    const { names, listing } = await pack(prepare(t, script));
    t.deepEqual(names, [`opt/${name}`], format);
    t.regex(listing, /^-{10} 1234567890\/300000 +6 2023-11-14/, format);
  }
});

test.serial('a sparse file is rejected in every format that stores holes', async (t) => {
  for (const format of ['gnu', 'pax', 'pax --sparse-version=0.0', 'pax --sparse-version=0.1'])
    await rejects(
      t,
      `truncate -s 4M t/opt/f; echo tail >>t/opt/f; tar -C t -H ${format} -Scf packages/a opt`,
      /a: opt\/f is stored as a sparse file/,
    );
});

test.serial('names and link targets that are not UTF-8 are rejected', async (t) => {
  const pack = (format: string) => `tar -C t -H ${format} -cf packages/a opt`;
  for (const format of ['gnu', 'pax']) {
    await rejects(t, `touch t/opt/$'caf\\xe9'; ${pack(format)}`, /opt\/caf. is not valid UTF-8/);
    await rejects(t, `ln -s $'caf\\xe9' t/opt/l; ${pack(format)}`, /caf. is not valid UTF-8/);
  }
  await rejects(t, `${pack('gnu')}; mkdir overlay; touch overlay/$'caf\\xe9'`, /^overlay .*caf. is not valid UTF-8/);
});

test.serial('capabilities and access control lists are rejected, and other attributes are ignored', async (t) => {
  const withRecord = (record: string) => `tar -C t -H pax --pax-option='${record}' -cf packages/a opt/f`;
  await rejects(t, withRecord('SCHILY.xattr.security.capability:=x'), /opt\/f has file capabilities/);
  await rejects(t, withRecord('SCHILY.acl.access:=user:bob:r--'), /opt\/f has an access control list/);
  t.deepEqual((await pack(prepare(t, withRecord('SCHILY.xattr.com.apple.provenance:=x')))).names, ['opt/f']);
});

test.serial('a file that is not a complete tarball is rejected with what it is', async (t) => {
  await rejects(t, 'touch packages/a', /a is damaged or not a tarball: it is empty/);
  await rejects(t, 'tar -C t -c opt | head -c 1536 >packages/a', /truncated/);
  await rejects(t, 'tar -C t -cz opt | gzip >packages/a', /a contains gzip data, not a tar archive/);
  await rejects(t, "echo '<!DOCTYPE html><title>404</title>' >packages/a", /a contains HTML data/);
  await rejects(t, "printf 'PK\\3\\4rest' >packages/a", /a contains ZIP data/);
  await rejects(t, 'head -c 40M /dev/zero | zstd >packages/a', /belong to no entry/);
});

test.serial('macOS metadata is left out, but an ordinary file that starts with ._ is kept', async (t) => {
  const script = `for f in ._. ._opt opt/._f; do printf '\\0\\5\\26\\7\\0\\2\\0\\0Mac OS X' >t/$f; done
    touch t/opt/.DS_Store; tar -C t -cf packages/a .
    mv t/opt/f t/opt/._mine; tar -C t -cf packages/b .`;
  t.deepEqual((await pack(prepare(t, script), ['a', 'b'])).names, ['opt/._mine', 'opt/f']);
});

test.serial('bin/ and lib/ move below usr/, and their links keep pointing to the same files', async (t) => {
  const script = `cd t; mkdir -p bin lib/x usr/bin; echo tool >usr/bin/tool; echo fw >lib/x/fw; ln lib/x/fw lib/x/hard
    ln -s ../usr/bin/tool bin/tool; ln -s ../opt/f bin/f; ln -s ../x/fw lib/x/near; ln -s usr/sbin sbin
    tar -cf ../packages/a .`;
  const { names, read } = await pack(prepare(t, script));
  t.deepEqual(names, [
    'opt/f',
    'usr/bin/f -> ../../opt/f',
    'usr/bin/tool',
    'usr/lib/x/fw',
    'usr/lib/x/hard',
    'usr/lib/x/near -> ../x/fw',
  ]);
  t.deepEqual(await Promise.all(['usr/bin/tool', 'usr/lib/x/hard'].map(read)), ['tool', 'fw']);
  await rejects(
    t,
    'cd t; mkdir -p bin usr/bin; touch bin/x usr/bin/x; tar -cf ../packages/a bin usr',
    /bin\/x and usr\/bin\/x are the same path on a node/,
  );
});

test.serial('a program gets a warning only for the libraries that the loader will not find', async (t) => {
  const script = `cd t; mkdir -p opt/lib usr/local/lib lib run; cp /bin/true opt/p
    touch opt/lib/libown.so.1.2 usr/local/lib/liblocal.so.1 lib/libplain.so.1 run/state
    ln -s libown.so.1.2 opt/lib/libown.so.1; ln -s gone lib/libdangling.so.1
    patchelf --set-rpath '$ORIGIN/lib' opt/p
    for l in own.so.1 plain.so.1 local.so.1 dangling.so.1 unistring.so.2; do patchelf --add-needed lib$l opt/p; done
    cp /bin/true opt/musl; patchelf --set-interpreter /lib/ld-musl-x86_64.so.1 opt/musl
    cp /bin/true opt/arm; printf '\\267' | dd of=opt/arm bs=1 seek=18 conv=notrunc status=none
    tar -cf ../packages/a opt usr lib run`;
  const cwd = prepare(t, script);
  t.deepEqual((await pack(cwd)).warnings.toSorted(), [
    'opt/arm is not a program for x86-64 Linux',
    'opt/musl needs the loader /lib/ld-musl-x86_64.so.1, which is not in the image; link it statically',
    'opt/p needs /usr/local/lib/liblocal.so.1, where the loader does not look; move it to /usr/lib or set LD_LIBRARY_PATH',
    'opt/p needs libdangling.so.1, which is not in the image; add it to the add-on',
    'opt/p needs libunistring.so.2, which is not in the image; add it to the add-on, or build with --suite bookworm',
    'run/state will be hidden: a node mounts another file system on /run',
  ]);
  t.notRegex((await pack(cwd, ['a'], 'bookworm')).warnings.join('\n'), /--suite/);
});

test.serial('a script gets a warning only if no add-on has its interpreter', async (t) => {
  const script = `cd t; mkdir -p opt usr/local/bin; cp /bin/true usr/local/bin/lua
    script() { printf "#!$2\\\\n" >opt/$1; chmod +x opt/$1; }
    script a /bin/bash; script b ' /bin/bash -e'; script c '/usr/bin/env -S A=1 tclsh -x'; script d '/usr/bin/env lua'
    script e /usr/local/bin/lua; script f '/usr/local/bin/lua\\r'; script g /bin/zsh; chmod -x opt/g
    tar --sort=name -cf ../packages/a opt usr`;
  t.deepEqual((await pack(prepare(t, script))).warnings, [
    "/opt/a and 1 more cannot run: the interpreter /bin/bash is not in the image; 'plumpos package add bash' adds it",
    '/opt/c cannot run: the interpreter tclsh is not in the image',
    '/opt/f cannot run: the interpreter /usr/local/bin/lua? is not in the image',
  ]);
});

test.serial('an oversized add-on is rejected from its header or its file size, without being read', async (t) => {
  await rejects(t, 'truncate -s 5G t/opt/f; tar -C t -c opt/f | head -c 4096 >packages/a', /opt\/f, .* limit of 4 GB/);
  await rejects(t, 'truncate -s 5G packages/a', /list:1: a is larger than the limit of 4 GB/);
  await rejects(
    t,
    'mkdir overlay; truncate -s 3G overlay/a overlay/b; tar -cf packages/a t',
    /with b, .* limit of 4 GB/,
  );
});

test.serial('the entry limit applies to all add-ons together', async (t) => {
  const cwd = prepare(t, '');
  const archive = await makeTar([{ name: 'opt/', type: 'directory' }]);
  const half = Buffer.concat([Buffer.alloc(100_001 * 512, archive.subarray(0, 512)), archive.subarray(512)]);
  for (const name of ['a', 'b']) writeFileSync(path.join(cwd, 'packages', name), half);
  await t.throwsAsync(pack(cwd, ['a', 'b']), { message: /^packages\/list:2: b: .* limit of 200000 entries/ });
});
