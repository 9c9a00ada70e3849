// Opens the page in Chromium, served by the real web server from a simulated cluster that the test controls.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import test, { type ExecutionContext } from 'ava';
import type { AxeResults } from 'axe-core';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { DemoCluster } from '#runtime/tools/web/demo/demo-cluster.ts';
import type { DemoJob, DemoJobSpec } from '#runtime/tools/web/demo/demo-job.ts';
import type { WebServerOptions } from '#runtime/tools/web/server.ts';
import { startBrowser } from './browser.ts';
import { serveForTest } from './web-server.ts';

export const PHONE = { viewport: { width: 375, height: 740 }, hasTouch: true, isMobile: true } as const;
const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const TIMEOUT_MS = 60_000;

/** The head and lab-01 to lab-05, of which lab-03 has an older CPU. No job migrates unless a test asks for it. */
export function quietCluster(members = 6, pastMs = 0): DemoCluster {
  const cluster = new DemoCluster(members, pastMs);
  cluster.world.home.configure({ stay: true });
  return cluster;
}

/** Starts an endless job on the member with this index. */
export function addJob(
  cluster: DemoCluster,
  start: DemoJobSpec['start'],
  command: string,
  more: Partial<DemoJobSpec> = {},
): DemoJob {
  return cluster.world.submit({
    argv: command.split(' '),
    memoryMB: 40,
    seconds: Number.POSITIVE_INFINITY,
    start,
    ...more,
  });
}

interface OpenOptions {
  readonly view?: string;
  readonly server?: Partial<WebServerOptions>;
  readonly browser?: BrowserContextOptions;
}

/**
 * Starts one browser for a test file, and returns a function that opens the page. A test fails if its page throws,
 * violates the content security policy or requests anything from another server.
 */
export function pageOpener() {
  let browser: Browser;
  test.before(async () => void (browser = await startBrowser()));
  test.after.always(() => browser.close());
  return async (t: ExecutionContext, cluster: DemoCluster, { view = 'overview', ...options }: OpenOptions = {}) => {
    const server = await serveForTest(cluster.run(), options.server);
    const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: 'en-GB', ...options.browser });
    const problems: string[] = [];
    page.setDefaultTimeout(TIMEOUT_MS);
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('console', (message) => /Content Security|Trusted/.test(message.text()) && problems.push(message.text()));
    page.on('request', (request) => request.url().includes(new URL(server.url).host) || problems.push(request.url()));
    t.teardown(async () => {
      await page.close();
      await server[Symbol.asyncDispose]();
      cluster[Symbol.dispose]();
      if (problems.length > 0) throw new Error(`the page had problems: ${problems.join('; ')}`);
    });
    await page.goto(`${server.url}&${view}`);
    await page.getByText('Live', { exact: true }).waitFor();
    return { page, server };
  };
}

/** Waits for the notice that reports an action, and returns its text. */
export async function notice(page: Page, expected: string | RegExp): Promise<string> {
  return await page.getByRole('status').filter({ hasText: expected }).innerText();
}

/** Returns a member of the map. */
export function memberOf(page: Page, name: string): Locator {
  return page.locator('.member', { has: page.getByText(name, { exact: true }) });
}

/** Returns a job's dot on the map, which it waits for to be on this host. */
export function dotOf(page: Page, pid: number, host: string): Locator {
  return page.getByRole('button', { name: `Job ${pid} on ${host},` });
}

export async function centreOf(element: Locator): Promise<{ readonly x: number; readonly y: number }> {
  const { x = 0, y = 0, width = 0, height = 0 } = (await element.boundingBox()) ?? {};
  return { x: x + width / 2, y: y + height / 2 };
}

/** Presses the mouse on a dot and moves it over a member, without releasing it. */
export async function holdOver(page: Page, dot: Locator, member: string): Promise<void> {
  await dot.hover();
  await page.mouse.down();
  const { x, y } = await centreOf(memberOf(page, member));
  await page.mouse.move(x, y, { steps: 2 });
}

/** Returns axe's findings for the page as it is now, under all of its default rules. */
export async function axeViolations(page: Page): Promise<string[]> {
  await page.evaluate(`window.axe || (() => { ${AXE} })(); undefined`);
  const violations = await page.evaluate<AxeResults['violations']>(
    "axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) => violations)",
  );
  return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
}
