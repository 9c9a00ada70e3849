// `--same-cpu`: whether libm, libmvec, OpenBLAS and NumPy select the same code on a member as at home.
// Sources: sysdeps/x86_64/fpu/multiarch/ifunc-*.h of glibc; driver/others/dynamic.c and kernel/setparam-ref.c of
// OpenBLAS; npy_cpu_features.c of NumPy.
import type { CpuModel } from './cpu-model.ts';
import type { MemberEntry } from '../member/member.ts';
import { obstacle, type Obstacle } from '../obstacles/obstacle.ts';

type Member = Pick<MemberEntry, 'overlay' | 'name' | 'cpuFlags' | 'cpuModel'>;

/** The features that the libraries test. They include all of x86-64-v2 and -v3, by which ld.so selects whole libraries. */
const SELECTING: readonly string[] = `cmov mmx sse sse2 pni ssse3 sse4_1 sse4_2 popcnt cx16 lahf_lm 3dnow 3dnowext
  avx f16c fma fma4 xop avx2 bmi1 bmi2 abm movbe`.split(/\s+/);
/** These count only together with AVX-512. */
const SELECTING_WITH_AVX512 = /^(avx512|avx10|amx_|gfni$|vaes$|vpclmulqdq$)/;

/**
 * The models of Intel's family 6, from Haswell to Comet Lake, for which OpenBLAS selects by features alone. Until the
 * end of 2021 it treated a model that it did not know as a Pentium 4, so a newer model matches only itself.
 */
const HASWELL_MODELS: ReadonlySet<number> = new Set([
  0x3c, 0x3d, 0x3f, 0x45, 0x46, 0x47, 0x4e, 0x4f, 0x56, 0x5e, 0x8e, 0x9e, 0xa5, 0xa6,
]);
/** The same holds within each of AMD's families for Zen 1 and 2, and for Zen 3 and 4. */
const ZEN_FAMILIES: ReadonlySet<number> = new Set([0x17, 0x19]);
const MAX_FEATURES_SHOWN = 4;

/** The reason why a job with `--same-cpu` cannot run on the member, or undefined if it can. */
export function sameCpuObstacle(home: Member | undefined, member: Member): Obstacle | undefined {
  if (home?.overlay === member.overlay) return undefined;
  if (home === undefined || home.cpuModel.vendor === 'unknown')
    return obstacle('same-cpu', { node: 'its home', difference: 'is unknown' });
  const difference = differenceFrom(home, member);
  return difference === undefined ? undefined : obstacle('same-cpu', { node: member.name, difference });
}

function differenceFrom(home: Member, member: Member): string | undefined {
  const [ours, theirs] = [home.cpuModel, member.cpuModel];
  if (theirs.vendor === 'unknown') return 'is unknown';
  if (theirs.vendor !== ours.vendor) return `is from ${theirs.vendor}, and that of ${home.name} from ${ours.vendor}`;
  const lacking = selectingOnlyIn(home, member);
  if (lacking !== '') return `lacks ${lacking}, which that of ${home.name} has`;
  const extra = selectingOnlyIn(member, home);
  if (extra !== '') return `has ${extra}, which that of ${home.name} lacks`;
  if (isInOneGroup(ours, theirs)) return undefined;
  if (modelText(theirs) !== modelText(ours))
    return `is ${modelText(theirs)}, for which OpenBLAS may select other code than for ${modelText(ours)} of ${home.name}`;
  // The kernels for the Pentium 4, the Core 2 and the Opteron derive their block sizes from it.
  if (theirs.l2KB !== ours.l2KB)
    return `has another L2 cache than that of ${home.name}, which can change OpenBLAS's sums`;
  return undefined;
}

/** Names the first features that the libraries test, and that `one` has and `other` lacks. */
function selectingOnlyIn(one: Member, other: Member): string {
  const hasAvx512 = one.cpuFlags.includes('avx512f');
  const selects = (flag: string) => SELECTING.includes(flag) || (hasAvx512 && SELECTING_WITH_AVX512.test(flag));
  const flags = one.cpuFlags.filter((flag) => !other.cpuFlags.includes(flag) && selects(flag));
  return flags.slice(0, MAX_FEATURES_SHOWN).join(' ');
}

/** Whether OpenBLAS does not distinguish two models of one vendor that have the same features. */
function isInOneGroup(a: CpuModel, b: CpuModel): boolean {
  if (a.family !== b.family) return false;
  if (a.vendor === 'AMD') return ZEN_FAMILIES.has(a.family);
  return a.vendor === 'Intel' && a.family === 6 && HASWELL_MODELS.has(a.model) && HASWELL_MODELS.has(b.model);
}

/** OpenBLAS reads the stepping only of Centaur's CPUs. */
function modelText({ vendor, family, model, stepping }: CpuModel): string {
  return `family ${family} model ${model}${vendor === 'Centaur' ? ` stepping ${stepping}` : ''}`;
}
