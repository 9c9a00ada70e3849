// `run --cpu-baseline`: limits the instructions that glibc selects to those that all of a job's possible hosts have.
import { is32Bit } from '../../../../common/model/cpu/architecture.ts';
import { type CpuFacts, isSameLayout } from '../../../../common/model/cpu/cpu-compatibility.ts';
import { isLiving, type NodeView } from '../../../../common/model/member/member.ts';
import { flagOfGlibcFeature, GLIBC_FEATURES } from '../../../../common/model/cpu/cpu-rules.ts';

const VARIABLE = 'GLIBC_TUNABLES=';
const HWCAPS = 'glibc.cpu.hwcaps=';

/**
 * The features that the first host shares with every living member of the same XSAVE layout. Other members do not
 * count: the job must be adapted to reach them anyway, so they would only slow it down.
 */
export function baselineFeatures(host: Pick<CpuFacts, 'cpuFlags' | 'xsave'>, members: readonly NodeView[]): string[] {
  const peers = members.filter(
    (member) => isLiving(member) && !is32Bit(member) && isSameLayout(member.xsave, host.xsave),
  );
  return host.cpuFlags.filter((flag) => peers.every(({ cpuFlags }) => cpuFlags.includes(flag)));
}

/**
 * The environment with GLIBC_TUNABLES set to disable everything outside the baseline. That includes features that the
 * first host lacks, because the job may start further programs on a later host. The user's own tunables are kept.
 */
export function withBaselineTunables(env: readonly string[], baseline: readonly string[]): string[] {
  const disabled = GLIBC_FEATURES.filter((name) => !baseline.includes(flagOfGlibcFeature(name)));
  // This preference alone selects the AVX memcpy.
  if (disabled.includes('AVX2')) disabled.push('AVX_Fast_Unaligned_Load');
  const tunables = valuesOf(env, VARIABLE).flatMap((value) => value.split(':'));
  // glibc reads only the last hwcaps setting, so the user's list and ours must become one.
  const own = valuesOf(tunables, HWCAPS).at(-1)?.split(',') ?? [];
  const hwcaps = [...new Set([...own, ...disabled.map((name) => `-${name}`)])].filter((item) => item !== '');
  const others = tunables.filter((tunable) => tunable !== '' && !tunable.startsWith(HWCAPS));
  const value = [...others, `${HWCAPS}${hwcaps.join(',')}`].join(':');
  return [...env.filter((entry) => !entry.startsWith(VARIABLE)), `${VARIABLE}${value}`];
}

function valuesOf(entries: readonly string[], prefix: string): string[] {
  return entries.filter((entry) => entry.startsWith(prefix)).map((entry) => entry.slice(prefix.length));
}
