import test from 'ava';
import { firstHelp } from '#runtime/common/cli/first-help.ts';
import { verbHelp } from '#runtime/common/cli/help.ts';
import { MEMBER_VERBS, WORKSTATION_VERBS } from '#runtime/common/cli/other-verbs.ts';
import { toolVerbs } from '#runtime/tools/commands/verbs.ts';

test('the first help fits one screen, and names only commands that its program has', (t) => {
  for (const [canBuild, verbs] of [
    [true, [...WORKSTATION_VERBS, ...MEMBER_VERBS]],
    [false, MEMBER_VERBS],
  ] as const) {
    const text = firstHelp(canBuild).replaceAll('plumpos ', './plumpos ');
    const lines = text.trimEnd().split('\n');
    t.true(lines.length < 24 && lines.every((line) => line.length <= 80), text);
    for (const [, name] of text.matchAll(/^ {2}(?:(?:sudo )?\.\/plumpos )?(\w+)/gm)) t.true(verbs.includes(name), name);
  }
});

for (const verb of toolVerbs.filter(({ name }) => name === 'batch' || name === 'run'))
  test(`the help of ${verb.name} starts with examples and the usual options, and has each option once`, (t) => {
    const text = verbHelp(verb);
    t.regex(text, /^Usage: .*\n\n.*\n\nExamples:\n(.+\n)+\nUsual options:\n/);
    for (const option of Object.keys(verb.options))
      t.is(text.match(new RegExp(`^  (-\\w, )?--${option}[ []`, 'gm'))?.length, 1, option);
  });
