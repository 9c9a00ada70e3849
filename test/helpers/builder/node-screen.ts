// Waits for text on the screen of a VM.

import { setTimeout as wait } from 'node:timers/promises';
import { readTextScreen } from '#builder/lab/text-screen.ts';
import type { Vm } from '#builder/lab/types.ts';

const TIMEOUT_MS = 120_000;

/** Returns the screen's text once it matches. @throws on timeout, with the screen's text */
export async function screenWith(vm: Vm, pattern: RegExp): Promise<string> {
  const limit = AbortSignal.timeout(TIMEOUT_MS);
  for (;;) {
    const screen = (await readTextScreen(vm.qmp)).join('\n');
    if (pattern.test(screen)) return screen;
    if (limit.aborted) throw new Error(`the screen does not show ${pattern}, but:\n${screen}`);
    await wait(500);
  }
}
