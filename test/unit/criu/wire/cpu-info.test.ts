// What is left of cpuinfo.img for CRIU's CPU check.
import test from 'ava';
import { keepVisibleCpuState } from '#runtime/criu/wire/cpu-info.ts';
import { imageOf, varintField } from '#runtime/criu/wire/encode.ts';
import { imageEntries } from '#runtime/criu/wire/entries.ts';
import { readFields } from '#runtime/criu/wire/protobuf.ts';

const CPUINFO_MAGIC = 0x6140_4013;
const OSXSAVE = 1n << 27n;

/** Edits the image of a levelled Skylake with this capability word 4, and returns a reader for its fields. */
function edited(word4: bigint): (field: number) => (bigint | undefined)[] {
  const words = Array.from({ length: 19 }, (_, index) => (index === 4 ? word4 : index === 10 ? 0xfn : 0n));
  const sizes = [varintField(8, 0x2ffn), varintField(9, 832n), varintField(10, 2696n)];
  const cpu = Buffer.concat([...words.map((word) => varintField(6, word)), ...sizes]);
  const image = imageOf(CPUINFO_MAGIC, [Buffer.concat([Buffer.from([0x0a, cpu.length]), cpu])]);
  keepVisibleCpuState(image);
  const fields = readFields(readFields(imageEntries(image)[0] as Buffer)[0]?.bytes as Buffer);
  return (field) => fields.filter(({ number }) => number === field).map(({ value }) => value);
}

test('CRIU compares the size of the enabled XSAVE area, but not what the hardware could enable', (t) => {
  const values = edited(OSXSAVE);
  t.deepEqual([values(8), values(9), values(10)], [[], [832n], []]);
  t.deepEqual([values(6)[4], values(6)[10]], [OSXSAVE, 0x7n]);
});

test('CRIU compares no size when the kernel has disabled XSAVE', (t) => {
  t.deepEqual(edited(0n)(9), []);
});

test('an image without a CPU is refused', (t) => {
  t.throws(() => keepVisibleCpuState(imageOf(CPUINFO_MAGIC, [])), { code: 'PLUMP_PROTOCOL' });
});
