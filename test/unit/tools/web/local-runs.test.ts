// A job that the page has started keeps its output, whatever the agent can tell about it.
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { LocalRuns } from '#runtime/tools/web/local-runs.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

test('the output of a job that fails at once stays if the agent does not answer', async (t) => {
  const cwd = folderWith(t, ['plumpos']);
  writeFileSync(`${cwd}/plumpos`, '#!/bin/sh\necho result; exit 3\n');
  chmodSync(`${cwd}/plumpos`, 0o755);
  const absent = () => Promise.reject(new PlumpError('PLUMP_NO_AGENT', 'no agent runs'));
  const runs = new LocalRuns(`${cwd}/output`, { cwd, env: { PATH: cwd } }, { list: absent, wait: absent });
  const { file } = await runs.start({ command: 'sim', argv: ['sim'], directory: '.', options: [] });
  t.is(readFileSync(file, 'utf8'), 'result\n');
});
