// Compares the guard's decoder with binutils, on real libraries and on every opcode.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { CodeTrait } from '#runtime/common/model/cpu/cpu-rules.ts';
import { compileC } from '../../../helpers/system/compile-c.ts';
import { disassemble, everyOpcode, rejected } from '../../../helpers/jobs/disassembly.ts';
import { testTools } from '../../../helpers/common/test-tools.ts';

const DECODE_BYTES = 32;
/** libc and libmvec have AVX-512, and libm has FMA4. */
const LIBRARIES = ['libc.so.6', 'libm.so.6', 'libmvec.so.1'];

/** The assembler's names for the extensions of each trait. */
const EXTENSIONS: Readonly<Partial<Record<CodeTrait, string>>> = {
  lzcnt: 'lzcnt',
  tzcnt: 'bmi',
  ssse3: 'ssse3',
  sse4: 'sse4.2',
  popcnt: 'popcnt',
  movbe: 'movbe',
  aes: 'aes pclmul',
  rdrand: 'rdrnd',
  vex: 'avx',
  f16c: 'f16c',
  avx2: 'avx2',
  fma: 'fma',
  bmi: 'bmi bmi2',
  avx512: `avx512f avx512cd avx512er avx512pf avx512dq avx512bw avx512vl avx512ifma avx512vbmi avx512_4fmaps
    avx512_4vnniw avx512_vpopcntdq avx512_vbmi2 avx512_vnni avx512_bitalg avx512_bf16 avx512_vp2intersect avx512_fp16
    gfni vaes vpclmulqdq`,
  sse4a: 'sse4a',
  '3dnow': '3dnowa',
  xop: 'xop tbm lwp',
  fma4: 'fma4',
  clzero: 'clzero',
  sha: 'sha',
  adx: 'adx',
  rdseed: 'rdseed',
  rdpid: 'rdpid',
  clwb: 'clwb clflushopt',
  gfni: 'gfni',
  vaes: 'vaes vpclmulqdq',
  pku: 'ospke',
  rtm: 'rtm',
  other: `fsgsbase serialize waitpkg movdiri movdir64b amx_int8 amx_bf16 amx_fp16 avx_vnni avx_ifma avx_vnni_int8
    avx_ne_convert cmpccxadd`,
};

/** What the assembler enables together with a trait's extensions. */
const IMPLIED: Readonly<Partial<Record<CodeTrait, readonly CodeTrait[]>>> = {
  sse4: ['ssse3', 'popcnt'],
  vex: ['sse4'],
  vaes: ['aes'],
  xop: ['fma4'],
  avx512: ['avx2', 'fma', 'f16c', 'gfni', 'vaes'],
};

/** These have no trait, because every CPU that we know has them or executes them as NOPs. */
const ALWAYS = 'sse3 cx16 rdtscp xsave xsaveopt xsavec prfchw prefetchwt1 prefetchi cldemote hle mpx ibt'.split(' ');

/** objdump joins FWAIT to the next instruction. The guard knows neither APX's REX2 nor a kernel's MOV CR and MOV DR. */
const OTHER_LENGTH = /^(?:6[67]|f[23]|48)?(?:9b|d5|0f2[0-3])/;
/** objdump names a prefix that has no meaning for its instruction. */
const STRAY_PREFIX = /^(?:data16|repn?z) /;
/** PEXTRW has an encoding in SSE2 too, which the assembler chooses. XTEST belongs to both RTM and HLE. */
const AMBIGUOUS = /^(?:pextrw|xtest)\b/;

const directory = mkdtempSync('/tmp/plumpos-decoder-');
const [tools, libc] = [await testTools('image'), await testTools('libc')];

interface Decoded {
  readonly bytes: string;
  readonly text: string;
  readonly length: number;
  readonly traits: readonly CodeTrait[];
}

async function decodeAll(): Promise<Decoded[]> {
  const [program, opcodes] = [path.join(directory, 'decode'), path.join(directory, 'opcodes')];
  const sources = ['instruction', 'traits'].map((name) => `node-runtime/jobs/host/native/guard/${name}.c`);
  const cwd = path.resolve(import.meta.dirname, '../../../..');
  await compileC(program, ['test/fixtures/cpus/decode.c', ...sources], {
    cwd,
    flags: ['-Inode-runtime', '-Inode-runtime/system'],
  });
  writeFileSync(opcodes, everyOpcode());
  const inputs = [
    ['-d', ...LIBRARIES.map((name) => libc.library(name))],
    ['-D', '-b', 'binary', '-m', 'i386:x86-64', opcodes],
  ];
  const listed = (await Promise.all(inputs.map((each) => disassemble(tools, each)))).flatMap((each) => [...each]);
  const input = Buffer.from(listed.map(([bytes]) => bytes.padEnd(2 * DECODE_BYTES, '0')).join(''), 'hex');
  const lines = execFileSync(program, { input, encoding: 'latin1', maxBuffer: 512e6 }).split('\n');
  return listed.map(([bytes, text], index) => {
    const [length, ...traits] = lines[index]!.split(' ');
    return { bytes, text, length: Number(length), traits: traits as CodeTrait[] };
  });
}

const decoded = await decodeAll();

function extensionsOf(traits: readonly CodeTrait[]): string[] {
  return [...ALWAYS, ...traits.flatMap((trait) => EXTENSIONS[trait]?.split(/\s+/) ?? [])];
}

/** One example of each mnemonic. */
function examples(found: readonly Decoded[]): string[] {
  const byName = new Map(found.map((each) => [each.text.split(' ')[0], each]));
  return [...byName.values()].map(({ bytes, text, length, traits }) => `${bytes} ${text}: ${length} ${traits.join()}`);
}

/**
 * One instruction of each form that the assembler accepts for a CPU with every trait, which leaves out those for
 * kernels. What the guard takes for plain AVX stays, whichever extension it needs.
 */
async function assemblableForms(): Promise<Decoded[]> {
  const forms = new Map(
    decoded.map((each) => [`${each.text.replace(/0x\w+|(?<=mm)\d+|\(.*\)/g, '')}${each.traits.join()}`, each]),
  );
  const known = extensionsOf(Object.keys(EXTENSIONS) as CodeTrait[]);
  const trials = [...forms.values()]
    .filter(({ text }) => !STRAY_PREFIX.test(text))
    .map((each) => ({ ...each, extensions: each.traits.join() === 'vex' ? undefined : known }));
  return [...new Set(trials).difference(new Set(await rejected(tools, directory, trials)))];
}

const forms = await assemblableForms();
test.after.always(() => rmSync(directory, { recursive: true }));

test('every instruction has the length that objdump finds', (t) => {
  t.true(decoded.length > 100_000);
  const wrong = decoded.filter(({ bytes, length }) => length !== bytes.length / 2 && !OTHER_LENGTH.test(bytes));
  t.deepEqual(examples(wrong), []);
});

test.serial('a CPU with the traits of an instruction can execute it', async (t) => {
  const trials = forms.map((each) => ({ ...each, extensions: extensionsOf(each.traits) }));
  t.deepEqual(examples(await rejected(tools, directory, trials)), []);
});

test.serial('an instruction has no trait that it does not need', async (t) => {
  for (const trait of Object.keys(EXTENSIONS) as CodeTrait[]) {
    const trials = forms
      .filter(({ traits }) => traits.includes(trait) && (trait !== 'vex' || traits.length === 1))
      .filter(({ traits }) => !traits.some((other) => IMPLIED[other]?.includes(trait)))
      .map((each) => ({
        ...each,
        extensions: extensionsOf(each.traits.flatMap((its) => (its === trait ? (IMPLIED[trait] ?? []) : its))),
      }));
    t.not(trials.length, 0, trait);
    const accepted = new Set(trials).difference(new Set(await rejected(tools, directory, trials)));
    t.deepEqual(examples([...accepted].filter(({ text }) => !AMBIGUOUS.test(text))), [], trait);
  }
});

test('CPUID, XBEGIN and exactly the instructions that write an XSAVE area have their traits', (t) => {
  const wrong = (trait: CodeTrait, pattern: RegExp) =>
    decoded.filter(({ text, traits }) => traits.includes(trait) !== pattern.test(text));
  t.deepEqual(examples([...wrong('cpuid', /\bcpuid\b/), ...wrong('xsave', /^xsave(?:c|opt)?(?:64)? /)]), []);
  // XBEGIN has a target, so the other tests cannot assemble it.
  const begins = decoded.filter(({ bytes }) => bytes.startsWith('c7f8'));
  t.deepEqual(
    new Set(begins.map(({ text, traits }) => `${text.split(' ')[0]} ${traits.join()}`)),
    new Set(['xbegin rtm']),
  );
});
