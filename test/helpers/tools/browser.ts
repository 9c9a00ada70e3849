// Starts Debian's Chromium from the tool cache, without installing it.
import { copyFileSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type Browser, chromium } from 'playwright-core';
import { openTools } from '#builder/host/open-tools.ts';

const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`;

/**
 * Chromium runs with the tool tree's loader, but finds its data files and starts its child processes through
 * /proc/self/exe, which is then the loader. So a copy of the loader is put beside links to those files, and the
 * children are started through the same script as the browser.
 */
export async function startBrowser(): Promise<Browser> {
  const tools = await openTools('browser', { env: process.env, notice: () => {} });
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-browser-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const files = tools.path('usr/lib/chromium');
  for (const name of readdirSync(files)) symlinkSync(path.join(files, name), path.join(directory, name));
  const { file: loader, args } = tools.command('usr/lib/chromium/chromium-headless-shell');
  const [loaderCopy, script, fonts] = ['loader', 'chromium', 'fonts.conf'].map((name) =>
    path.join(directory, name),
  ) as [string, string, string];
  // libpulse names its private directory by an absolute path, which is outside the tree.
  const pulse = tools.path('usr/lib/x86_64-linux-gnu/pulseaudio');
  const loaderArgs = args.map((arg, at) => (args[at - 1] === '--library-path' ? `${arg}:${pulse}` : arg));
  copyFileSync(loader, loaderCopy);
  writeFileSync(script, `#!/bin/sh\nexec ${[loaderCopy, ...loaderArgs].map(quoted).join(' ')} "$@"\n`, { mode: 0o755 });
  writeFileSync(fonts, fontConfiguration(tools.path('usr/share/fonts'), directory));
  const browser = await chromium.launch({
    executablePath: script,
    args: [
      '--no-zygote',
      '--disable-gpu',
      '--disable-quic',
      '--font-render-hinting=none',
      `--browser-subprocess-path=${script}`,
    ],
    env: { HOME: directory, FONTCONFIG_FILE: fonts },
  });
  return browser.on('disconnected', () => rmSync(directory, { recursive: true, force: true }));
}

/** Only the tree's fonts are used, so that the page looks the same on every machine. */
function fontConfiguration(fonts: string, cache: string): string {
  const alias = (family: string) => `<alias><family>${family}</family><prefer><family>Inter</family></prefer></alias>`;
  return `<fontconfig><dir>${fonts}</dir><cachedir>${cache}/fonts</cachedir>${['system-ui', 'sans', 'sans-serif'].map(alias).join('')}</fontconfig>\n`;
}
