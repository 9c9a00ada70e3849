// Jobs migrate between a Debian 13 head and nodes that were built with --suite bookworm.
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { testMixedReleases } from '../../helpers/mixed-releases.ts';

const launcher = path.resolve(import.meta.dirname, '../../../plumpos');

async function buildBookwormImage(directory: string): Promise<string> {
  mkdirSync(directory);
  const [program, ...args] = endsWithUs([launcher, 'build', '--suite', 'bookworm'], 'TERM');
  await execa(program, args, { cwd: directory });
  return path.join(directory, 'final');
}

testMixedReleases({ headSuite: 'trixie', nodeSuite: 'bookworm', image: buildBookwormImage });
