import test from 'ava';
import { CRIU_HEAD } from '../../../../helpers/system/criu-head.ts';
import { forgetSizes } from '#runtime/system/criu/wire/file-sizes.ts';
import { readFields } from '#runtime/system/criu/wire/protobuf.ts';

const field = (number: number, value: number) => Buffer.from([number << 3, value]);

/** Builds a files.img with one regular file that has a name and these fields. */
function image(...fields: Buffer[]): Buffer {
  const file = Buffer.concat([field(1, 7), Buffer.from([(6 << 3) | 2, 2, 0x2f, 0x61]), ...fields]);
  const entry = Buffer.concat([field(1, 1), field(2, 7), Buffer.from([(3 << 3) | 2, file.length]), file]);
  const length = Buffer.alloc(4);
  length.writeUInt32LE(entry.length);
  return Buffer.concat([CRIU_HEAD, length, entry]);
}

test('the size check is lifted for data files but not for programs and libraries', (t) => {
  const log = image(field(8, 99), field(10, 4));
  t.is(forgetSizes(log), 1);
  t.deepEqual(log, image(field(15, 99), field(10, 4)));
  const program = image(field(8, 99), field(11, 1));
  t.is(forgetSizes(program), 0);
  t.deepEqual(program, image(field(8, 99), field(11, 1)));
  t.is(readFields(log.subarray(12)).length, 3);
});
