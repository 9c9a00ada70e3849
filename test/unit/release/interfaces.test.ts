// The routes and metrics of the release 1f9c6b28 still exist. The part `upgrade` compares the fields of the answers.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { ALL_ROUTES } from '#runtime/agent/http/server.ts';
import { agentMetrics } from '../../helpers/docs/agent-metrics.ts';

function missing(list: string, current: readonly string[]): string[] {
  const released = readFileSync(new URL(`../../fixtures/head-1f9c6b28/${list}`, import.meta.url), 'utf8');
  return released.split('\n').filter((line) => line !== '' && !current.includes(line));
}

test('the agent serves every route of the release', (t) => {
  const routes = ALL_ROUTES.map(({ method, path }) => `${method} ${path}`);
  t.deepEqual(missing('routes.txt', routes), []);
});

test('the agent reports every metric of the release, with its type', (t) => {
  const metrics = Array.from(agentMetrics().matchAll(/^# TYPE (.*)/gm), ([, metric = '']) => metric);
  t.deepEqual(missing('metrics.txt', metrics), []);
});
