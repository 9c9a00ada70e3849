// Checks, and on request regenerates, docs/reference/commands.md.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { builderVerbs } from '#builder/commands/verbs.ts';
import { toolVerbs } from '#runtime/tools/commands/verbs.ts';
import { verbNames } from '#runtime/common/cli/cli.ts';
import { MEMBER_VERBS, WORKSTATION_VERBS } from '#runtime/common/cli/other-verbs.ts';
import { commandsPage } from '../../helpers/docs/commands-page.ts';

const file = new URL('../../../docs/reference/commands.md', import.meta.url);
const verbs = [...builderVerbs, ...toolVerbs];

test('docs/reference/commands.md matches the option tables', (t) => {
  const page = commandsPage(verbs);
  if (process.env['PLUMPOS_WRITE_DOCS'] === '1') writeFileSync(file, page);
  const same = readFileSync(file, 'utf8') === page;
  t.true(same, "regenerate it: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match 'docs/reference/commands.md'");
});

test('every command has a one-line summary, and every option has a help text', (t) => {
  for (const verb of verbs.flatMap((parent) => [parent, ...(parent.verbs ?? [])])) {
    t.regex(verb.summary, /^[^\n]{10,80}$/, verb.name);
    for (const [name, spec] of Object.entries(verb.options))
      t.regex(spec.help ?? '', /^[^\n]{4,120}$/, `${verb.name} --${name}`);
  }
});

test('the configuration file accepts the commands of both the builder and the tools', (t) => {
  t.deepEqual(MEMBER_VERBS.toSorted(), verbNames({ verbs: toolVerbs }).toSorted());
  t.deepEqual(WORKSTATION_VERBS.toSorted(), verbNames({ verbs: builderVerbs }).toSorted());
});
