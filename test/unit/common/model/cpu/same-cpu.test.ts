// Which real CPUs `--same-cpu` takes for equal.
import test from 'ava';
import { decodeCpuid } from '#runtime/system/linux/cpuid.ts';
import { type CpuModel, type CpuVendor, UNKNOWN_MODEL } from '#runtime/common/model/cpu/cpu-model.ts';
import { sameCpuObstacle } from '#runtime/common/model/cpu/same-cpu.ts';
import { type CpuName, realCpu } from '../../../../helpers/common/real-cpus.ts';

interface Cpu {
  readonly cpuFlags: readonly string[];
  readonly cpuModel: CpuModel;
}

function cpu(features: CpuName, vendor: CpuVendor, family: number, model: number, l2KB: number): Cpu {
  return { cpuFlags: realCpu(features).cpuFlags, cpuModel: { vendor, family, model, stepping: 1, l2KB } };
}

function reason(home: Cpu, member: Cpu): string {
  return sameCpuObstacle({ ...home, name: 'head', overlay: 'a' }, { ...member, name: 'n1', overlay: 'b' })?.text ?? '';
}

const HASWELL = cpu('haswell', 'Intel', 6, 0x3c, 256);
const IVY_BRIDGE = cpu('ivyBridge', 'Intel', 6, 0x3a, 256);
const ZEN_3 = cpu('zen3', 'AMD', 0x19, 0x21, 512);

test('models that no library distinguishes are equal', (t) => {
  t.is(reason(HASWELL, cpu('broadwell', 'Intel', 6, 0x4f, 256)), '');
  t.is(reason(ZEN_3, cpu('zen3', 'AMD', 0x19, 0x50, 512)), '');
  t.is(reason(IVY_BRIDGE, { ...IVY_BRIDGE, cpuModel: { ...IVY_BRIDGE.cpuModel, stepping: 9 } }), '');
});

test('older and newer CPUs are both refused', (t) => {
  t.is(reason(HASWELL, IVY_BRIDGE), '--same-cpu: the CPU of n1 lacks abm avx2 bmi1 bmi2, which that of head has');
  t.is(reason(IVY_BRIDGE, HASWELL), '--same-cpu: the CPU of n1 has abm avx2 bmi1 bmi2, which that of head lacks');
  t.regex(reason(ZEN_3, cpu('zen4', 'AMD', 0x19, 0x61, 1024)), /has avx512/);
});

test('the same CPU is refused if --cpu-level has turned its AVX-512 off', (t) => {
  const xeon = cpu('skylakeSp', 'Intel', 6, 0x55, 1024);
  t.regex(reason(xeon, { ...xeon, cpuFlags: realCpu('skylakeSp', 'v3').cpuFlags }), /lacks avx512/);
});

test('equal features are not enough', (t) => {
  t.regex(reason(HASWELL, cpu('zen1', 'AMD', 0x17, 1, 512)), /is from AMD, and that of head from Intel$/);
  t.regex(reason(HASWELL, cpu('arrowLake', 'Intel', 6, 0xc6, 0)), /is family 6 model 198, for which OpenBLAS may/);
  t.regex(reason(cpu('k10', 'AMD', 0x10, 6, 512), cpu('k10', 'AMD', 0x10, 6, 1024)), /has another L2 cache/);
});

test('an unknown CPU is like no other, but a job can always run at home', (t) => {
  const unknown = { ...HASWELL, cpuModel: UNKNOWN_MODEL };
  t.is(reason(HASWELL, unknown), '--same-cpu: the CPU of n1 is unknown');
  t.is(reason(unknown, unknown), '--same-cpu: the CPU of its home is unknown');
  const home = { ...unknown, name: 'head', overlay: 'a' };
  t.is(sameCpuObstacle(home, home), undefined);
});

test('a member announces the vendor and model that /proc/cpuinfo shows', (t) => {
  const amd = '0.0.ebx 68747541\n0.0.edx 69746e65\n0.0.ecx 444d4163\n1.0.eax a20f12\n80000006.0.ecx 2006140\nxcr0 7\n';
  t.deepEqual(decodeCpuid(amd).cpuModel, { vendor: 'AMD', family: 25, model: 33, stepping: 2, l2KB: 512 });
  const intel = '0.0.ebx 756e6547\n0.0.edx 49656e69\n0.0.ecx 6c65746e\n1.0.eax 90672\n80000006.0.ecx 5007040\nxcr0 7\n';
  t.deepEqual(decodeCpuid(intel).cpuModel, { vendor: 'Intel', family: 6, model: 151, stepping: 2, l2KB: 1280 });
  t.is(decodeCpuid(`${intel}7.0.edx 8000\n`).cpuModel.l2KB, 0, 'the cores of a hybrid CPU have unlike caches');
});
