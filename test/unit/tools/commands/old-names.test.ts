import test from 'ava';
import { toolVerbs } from '#runtime/tools/commands/verbs.ts';
import { psVerb } from '#runtime/tools/commands/jobs/ps.ts';
import { topVerb } from '#runtime/tools/commands/jobs/top.ts';
import { OLD_NAMES } from '#runtime/common/model/old-names.ts';

test('every openMosix name on the PATH maps to a command', (t) => {
  const answered = toolVerbs.flatMap((verb) => [verb.name, ...(verb.aliases ?? [])]);
  for (const name of OLD_NAMES) t.true(answered.includes(name), name);
});

test('mps and mtop accept the arguments of ps and top', (t) => {
  for (const words of [['aux'], ['-ef'], ['-x']]) t.deepEqual(psVerb.rewrite?.([...words, '--why']), ['--why']);
  t.deepEqual(psVerb.rewrite?.(['4711', '--guests']), ['4711', '--guests']);
  t.deepEqual(topVerb.rewrite?.(['-b', '-d', '5', '--json']), ['--every', '5', '--json']);
  t.deepEqual(topVerb.rewrite?.(['-d0.5']), ['--every=0.5']);
});
