// Tests the checks of `build --append`.
import path from 'node:path';
import test from 'ava';
import { BUILD_OPTIONS } from '#builder/plan/build-options.ts';
import { makeBasePlan } from '#builder/plan/build-plan.ts';
import { parseOptions } from '#runtime/common/cli/options.ts';

const root = path.resolve(import.meta.dirname, '../../../..');
const planWith = (...texts: string[]) => {
  const args = texts.map((text) => `--append=${text}`);
  return makeBasePlan(parseOptions(BUILD_OPTIONS, args, { env: {}, config: {} }).values, root, root);
};

test('--append may be repeated, and refuses what a boot loader would misread or a node would show', (t) => {
  t.deepEqual(planWith('nomodeset', 'plumpos.peer=10.0.0.1').options.append, ['nomodeset', 'plumpos.peer=10.0.0.1']);
  const refusals = {
    'a;reboot': /cannot contain ";"/,
    'a\nb': /cannot contain "\\n"/,
    'plumpos.join=ABC': /would show the join code/,
    'plumpos.peer=n1': /n1/,
    ['x'.repeat(1025)]: /at most 1024 characters/,
  };
  for (const [text, message] of Object.entries(refusals))
    t.throws(() => planWith(text), { code: 'PLUMP_USAGE', message });
});
