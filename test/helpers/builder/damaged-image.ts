// Makes a copy of the image under test with one wrong bit.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { openIso } from '#runtime/common/model/image/iso.ts';
import { finalFolder } from './boots.ts';
import type { Workplace } from './workplace.ts';

/** Returns the path of the copy. The bit is in the middle of the named file. */
export async function damagedImage(place: Workplace, name: string): Promise<string> {
  const image = readFileSync(path.join(finalFolder, 'plumpos.iso'));
  const iso = await openIso(async (at, bytes) => image.subarray(at, at + bytes));
  const { start, length } = await iso.locate(name);
  image[start + (length >> 1)] ^= 4;
  place.write('damaged.iso', image);
  return place.path('damaged.iso');
}
