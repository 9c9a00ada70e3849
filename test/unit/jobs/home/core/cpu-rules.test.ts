// Which migrations between real CPUs are allowed: by default, with `--cpu-level` and with `--cpu-baseline`.
import test from 'ava';
import type { CpuLevel } from '#builder/plan/cpu-level.ts';
import { textsOf } from '#runtime/common/model/obstacles/obstacle.ts';
import { withCpuTypes } from '#runtime/common/model/cpu/cpu-types.ts';
import { baselineFeatures, withBaselineTunables } from '#runtime/jobs/home/core/start/cpu-baseline.ts';
import { cpuObstacles, placementObstacles } from '#runtime/jobs/home/core/start/placement.ts';
import { decodeCpuid } from '#runtime/system/linux/cpuid.ts';
import { registerTrouble } from '#runtime/common/model/cpu/cpu-compatibility.ts';
import type { CodeTrait } from '#runtime/common/model/cpu/cpu-rules.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { memberEntry } from '../../../../helpers/network/member-room.ts';
import { CPU_NAMES, type CpuName, realCpu } from '../../../../helpers/common/real-cpus.ts';

function node(name: CpuName, level?: CpuLevel): NodeView {
  const entry = memberEntry(CPU_NAMES.indexOf(name), { name, criu: '4.1.1', ...realCpu(name, level) });
  return { ...entry, state: 'alive', addresses: [], self: false, silentMs: 0 };
}

function blockers(from: NodeView, to: NodeView, cpuFlags = from.cpuFlags): string[] {
  const place = { ...to, closed: undefined, immobile: undefined, runnable: 0, freeBytes: 1 };
  return textsOf(placementObstacles(place, { memoryBytes: 0, cpuFlags, xsave: from.xsave, moves: true }));
}

function allowedDirections(level: CpuLevel | undefined, hasBaseline: boolean): number {
  const nodes = CPU_NAMES.map((name) => node(name, level));
  return nodes.flatMap((from) => {
    const flags = hasBaseline ? baselineFeatures(from, nodes) : from.cpuFlags;
    return nodes.filter((to) => to !== from && blockers(from, to, flags).length === 0);
  }).length;
}

/** The traits that scans found in Debian 13's programs. */
const PROGRAMS = {
  awk: 'libm',
  gcc: 'bmi cpuid libm lzcnt rdrand rdseed sse4 tzcnt',
  povray: 'aes avx2 avx512 bmi cpuid f16c fma libm lzcnt other rdrand rdseed sse4 ssse3 tzcnt vaes vex',
  numpy: '3dnow avx2 avx512 bmi cpuid f16c fma fma4 libm popcnt rdrand rdseed sse4 ssse3 vex',
  ffmpeg: `3dnow adx aes avx2 avx512 bmi cpuid f16c fma fma4 libm lzcnt movbe other popcnt rdrand rdseed sha sse4 ssse3
    tzcnt vaes vex xop`,
  go: 'adx aes avx2 bmi cpuid fma popcnt sse4 ssse3 vex',
  jvm: 'avx512 cpuid generated rdseed vex',
};

function adaptedDirections(traits: readonly CodeTrait[]): number {
  const nodes = CPU_NAMES.map((name) => node(name));
  const code = traits.map((trait) => ({ trait, file: '' }));
  return nodes.flatMap((home) => {
    const need = { ...home, memoryBytes: 0, moves: true, adapts: { home, code, barred: [] } };
    return nodes.filter((to) => to !== home && cpuObstacles(to, need).length === 0);
  }).length;
}

test('the allowed directions of 110 between eleven real CPUs depend on the code of the program', (t) => {
  const counts = Object.entries(PROGRAMS).map(([name, traits]) => [
    name,
    adaptedDirections((traits.match(/\S+/g) ?? []) as CodeTrait[]),
  ]);
  t.deepEqual(Object.fromEntries(counts), { awk: 110, gcc: 50, povray: 28, numpy: 35, ffmpeg: 27, go: 50, jvm: 27 });
});

test("the baseline for a CPU without AVX2 also turns off glibc's preference for the AVX memcpy", (t) => {
  t.regex(withBaselineTunables([], realCpu('k10').cpuFlags).join(), /,-AVX_Fast_Unaligned_Load$/);
});

test('without adapting, as for a checkpoint, each option allows more of the 110 directions between eleven real CPUs', (t) => {
  const levels = [undefined, 'v3', 'v2'] as const;
  t.deepEqual(
    levels.map((level) => [allowedDirections(level, false), allowedDirections(level, true)]),
    [
      [7, 22],
      [27, 90],
      [27, 110],
    ],
  );
});

test('a CPU with every feature is refused if its XSAVE area is larger, until both are levelled', (t) => {
  t.deepEqual(blockers(node('haswell'), node('skylakeSp')), [
    "the XSAVE layout of skylakeSp (2688 bytes, XCR0 0xff) differs from the job's (832 bytes, XCR0 0x7)",
  ]);
  t.deepEqual(blockers(node('haswell', 'v3'), node('skylakeSp', 'v3')), []);
});

test('layouts of one size, or with one mask, are still different', (t) => {
  t.regex(blockers(node('zen3'), node('zen4'), []).join(), /XSAVE layout .*2440.*2440/);
  t.regex(blockers(node('zen3'), node('arrowLake'), []).join(), /XSAVE layout .*0x207.*0x207/);
});

test('a flag that is only a hint does not prevent a migration', (t) => {
  t.true(node('haswell').cpuFlags.includes('erms'));
  t.false(node('zen1').cpuFlags.includes('erms'));
  t.deepEqual(blockers(node('haswell'), node('zen1')), []);
});

test('a member announces the features that programs can still use after levelling', (t) => {
  const has = (level: CpuLevel | undefined) =>
    ['avx512f', 'avx2', 'xsavec', 'bmi2'].filter((flag) => realCpu('zen4', level).cpuFlags.includes(flag));
  t.deepEqual(has(undefined), ['avx512f', 'avx2', 'xsavec', 'bmi2']);
  t.deepEqual(has('v3'), ['avx2', 'xsavec', 'bmi2']);
  t.deepEqual(has('v2'), ['bmi2']);
});

test('no job migrates between members whose CPUs could not be read', (t) => {
  const unknown = { ...node('haswell'), ...decodeCpuid('') };
  t.deepEqual(blockers(unknown, unknown), ["the XSAVE layout of haswell (unknown) differs from the job's (unknown)"]);
});

test('CRIU 3.17 is refused only where it would lose AVX registers', (t) => {
  const trouble = (criu: string, name: CpuName, level?: CpuLevel) => registerTrouble({ ...realCpu(name, level), criu });
  t.regex(trouble('3.17.1', 'skylakeSp', 'v3') ?? '', /^has CRIU 3\.17\.1, which loses AVX registers/);
  t.is(trouble('4.1.1', 'skylakeSp', 'v3'), undefined);
  t.is(trouble('3.17.1', 'skylakeSp'), undefined);
  t.is(trouble('3.17.1', 'skylakeSp', 'v2'), undefined);
  t.is(trouble('3.17.1', 'haswell', 'v3'), undefined);
});

test('the baseline ignores members with another layout and members that are gone', (t) => {
  const hasAvx2 = (other: NodeView) => baselineFeatures(node('haswell'), [other]).includes('avx2');
  t.false(hasAvx2(node('ivyBridge')));
  t.true(hasAvx2(node('k10')));
  t.true(hasAvx2({ ...node('ivyBridge'), state: 'dead' }));
});

test("the baseline disables glibc's other features and keeps the user's tunables", (t) => {
  const env = ['GLIBC_TUNABLES=glibc.cpu.hwcaps=-ERMS,-RTM:glibc.malloc.check=3', 'A=b'];
  const disabled = '-ERMS,-RTM,-XSAVEC,-FMA4,-AVX512F,-AVX512CD,-AVX512BW,-AVX512DQ,-AVX512VL,-AVX512ER,-AVX512PF';
  t.deepEqual(withBaselineTunables(env, realCpu('haswell').cpuFlags), [
    'A=b',
    `GLIBC_TUNABLES=glibc.malloc.check=3:glibc.cpu.hwcaps=${disabled}`,
  ]);
});

test('nodes labels each CPU and lists the types to which its jobs can migrate', (t) => {
  const nodes = [node('ivyBridge'), node('haswell'), node('haswell'), node('zen4'), { ...node('zen5'), criu: '' }];
  t.deepEqual(
    withCpuTypes(nodes).map(({ cpuType, migratesTo }) => `${cpuType} to ${migratesTo.join()}`),
    ['A1 to A1,A2', 'A2 to A2', 'A2 to A2', 'B1 to B1', ' to '],
  );
});
