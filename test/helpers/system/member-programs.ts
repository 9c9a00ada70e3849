// Provides a member's programs for tests: the C programs, the bundled runtime and the bundled stand-ins for the agent.
import type { BUNDLED_FIXTURES } from './build-programs.ts';
import { prepared } from '../common/prepared.ts';
import { SANITIZED } from './sanitizer-settings.ts';

/** A process whose programs are prepared does not load the builder. */
const builder = () => import('./build-programs.ts');

/** Returns the directory of the C programs. They are built as for the image, except those that are to be sanitized. */
export function nativePrograms(sanitized = SANITIZED): Promise<string> {
  return prepared(`native ${sanitized.join(' ')}`, async () => (await builder()).buildNative(sanitized));
}

/** Returns the directory of agent.cjs and tools.cjs, built as for the image. */
export function bundledRuntime(): Promise<string> {
  return prepared('runtime', async () => (await builder()).buildRuntime());
}

/** Returns the path of a program of test/fixtures as one file, which starts in a fraction of the time. */
export async function bundledFixture(name: (typeof BUNDLED_FIXTURES)[number]): Promise<string> {
  const directory = await prepared('fixtures', async () => (await builder()).buildFixtures(await bundledRuntime()));
  return `${directory}/${name}.mjs`;
}

/** The programs that the integration tests always run with ASan and UBSan. */
export function sanitizedPrograms(): Promise<string> {
  return nativePrograms(['plumpos', 'relay', 'shim']);
}
