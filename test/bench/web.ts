// `plumpos bench web` measures the page with 200 members and 2,000 jobs, and what the history costs a head.
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import type { Page } from 'playwright-core';
import { tableText } from '#runtime/common/terminal/table.ts';
import { DemoCluster } from '#runtime/tools/web/demo/demo-cluster.ts';
import { pageFiles } from '#runtime/tools/web/page-files.ts';
import { startBrowser } from '../helpers/tools/browser.ts';
import { serveForTest } from '../helpers/tools/web-server.ts';
import { parseBenchOptions } from './bench-options.ts';

const { members, jobs, updates } = await parseBenchOptions({
  name: 'web',
  summary: 'measure the updates and the size of the web page, and the cost of the history',
  options: {
    members: { type: 'integer', min: 1, default: 200, help: 'number of simulated members' },
    jobs: { type: 'integer', min: 0, default: 2000, help: 'number of running jobs' },
    updates: { type: 'integer', min: 1, default: 15, help: 'updates to measure in each view' },
  },
});

/** The flags with which a head that has little memory runs its agent. */
const INTERPRETED = ['--no-opt', '--no-maglev', '--no-sparkplug', '--single-threaded'];
const WARM_UP_UPDATES = 3;

/** Times each update from the parsing of its snapshot until the page is laid out again. */
const TIMER_SCRIPT = `{
  const parse = JSON.parse;
  window.times = [];
  JSON.parse = (text) => {
    if (!text.startsWith('{"time"') || !text.includes('"efficiency"')) return parse(text);
    const start = performance.now();
    scheduler.postTask(() => (document.body.offsetHeight, times.push(performance.now() - start)), { priority: 'user-blocking' });
    return parse(text);
  };
}`;

/** Keeps the number of jobs constant. They end after minutes, so every update has new jobs and migrations. */
function busyCluster(): DemoCluster {
  const cluster = new DemoCluster(members, 60_000);
  const { world } = cluster;
  const refill = () => {
    world.clock.after(1000, refill);
    while (world.jobs.size < jobs) {
      const argv = ['./fold', '--seed', `${Math.floor(1e6 * world.random())}`, 'lysozyme.pdb'];
      world.submit({ argv, memoryMB: 100, seconds: 240 * world.random(), start: Math.floor(members * world.random()) });
    }
  };
  refill();
  return cluster.run();
}

async function measure(page: Page, view: string): Promise<string[]> {
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const cpuMs = async () => {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'TaskDuration')?.value ?? 0);
  };
  const awaitUpdates = async (count: number) => {
    await page.evaluate('times.length = 0');
    while ((await page.evaluate<number>('times.length')) < count) await page.waitForTimeout(1000);
    return (await page.evaluate<number[]>('times')).toSorted((a, b) => a - b);
  };
  await page.getByRole('link', { name: view }).click();
  await awaitUpdates(WARM_UP_UPDATES);
  const before = await cpuMs();
  const times = await awaitUpdates(updates);
  const figures = [times[times.length >> 1] ?? 0, times.at(-1) ?? 0, ((await cpuMs()) - before) / times.length];
  await session.detach();
  return [view, ...figures.map((ms) => `${ms.toFixed(0)} ms`)];
}

async function measureViews(): Promise<string[][]> {
  using cluster = busyCluster();
  await using server = await serveForTest(cluster);
  await using browser = await startBrowser();
  const page = await browser.newPage({ viewport: { width: 1920, height: 1080 } });
  await page.addInitScript(TIMER_SCRIPT);
  await page.goto(server.url);
  const rows = [];
  for (const view of ['Overview', 'Map', 'Jobs', 'Settings', 'History']) rows.push(await measure(page, view));
  return rows;
}

const gzipped = Object.values(await pageFiles()).reduce((sum, text) => sum + gzipSync(text).length, 0);
console.log(`The page is ${(gzipped / 1000).toFixed(1)} kB gzipped (goal: under 100 kB).\n`);
console.log(`Updates with ${members} members and ${jobs} jobs (goal: under 50 ms):`);
console.log(tableText([['VIEW', 'MEDIAN', 'SLOWEST', 'MAIN-THREAD CPU PER UPDATE'], ...(await measureViews())]));
const cost = path.join(import.meta.dirname, 'web/history-cost.ts');
await execa(process.execPath, [...INTERPRETED, '--disable-warning=ExperimentalWarning', cost], { stdio: 'inherit' });
