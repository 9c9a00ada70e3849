// With PLUMPOS_DELAYS=SEED, the labs of tests boot an image whose agents delay each call and each answer.
import path from 'node:path';
import { execa } from 'execa';
import { finalFolder } from '../builder/boots.ts';

const root = path.resolve(import.meta.dirname, '../../..');

/** Returns the directory of the image under test. @param scratch where to build one with delays */
export async function imageFolder(scratch: string): Promise<string> {
  const seed = process.env['PLUMPOS_DELAYS'];
  if (seed === undefined) return finalFolder;
  if (!/^[1-9]\d*$/.test(seed)) throw new Error(`PLUMPOS_DELAYS must be a positive number, not '${seed}'`);
  // The agents with fault points that this process bundles get the delays too.
  process.env['PLUMPOS_BUNDLE_DELAYS'] = seed;
  await execa(path.join(root, 'plumpos'), ['build', '--out', scratch], { cwd: root });
  return scratch;
}
