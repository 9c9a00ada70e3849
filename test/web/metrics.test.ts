// The agent's metrics, scraped through the web server and checked by Prometheus's own promtool.
import test from 'ava';
import { execa } from 'execa';
import { openTools } from '#builder/host/open-tools.ts';
import { DemoCluster } from '#runtime/tools/web/demo/demo-cluster.ts';
import { agentMetrics } from '../helpers/docs/agent-metrics.ts';
import { serveForTest, TOKEN } from '../helpers/tools/web-server.ts';

test('the scraped metrics count migrations, freeze times and the queue, and pass promtool', async (t) => {
  using cluster = Object.assign(new DemoCluster(1, 0), { metrics: async () => agentMetrics() });
  await using server = await serveForTest(cluster);
  const text = await (
    await fetch(new URL('/metrics', server.url), { headers: { authorization: `Bearer ${TOKEN}` } })
  ).text();
  for (const line of [
    'queue_length 17',
    'migrations_total{reason="load"} 1',
    'migrations_total{reason="request"} 1',
    'migration_failures_total 1',
    'migration_bytes_total 1024',
    'migration_freeze_seconds_bucket{le="0.05"} 0',
    'migration_freeze_seconds_bucket{le="0.1"} 1',
    'migration_freeze_seconds_bucket{le="+Inf"} 2',
    'migration_freeze_seconds_sum 90.1',
    'migration_freeze_seconds_count 2',
  ])
    t.true(text.includes(`\nplumpos_${line}\n`), line);
  const promtool = (await openTools('prometheus', { env: process.env, notice: () => {} })).path('usr/bin/promtool');
  const check = (input: string) => execa(promtool, ['check', 'metrics'], { input, reject: false, all: true });
  t.like(await check(text), { exitCode: 0, all: '' });
  t.like(await check(text.replaceAll('migrations_total', 'migrations')), { failed: true }, 'promtool does find faults');
});
