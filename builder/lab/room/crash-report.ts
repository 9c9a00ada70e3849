// Explains why a virtual PC ended although nobody switched it off.
import type { Pc } from '../types.ts';

const FIRST_LINE_OF_CRASH = /Oops:|BUG:|general protection fault|Kernel panic/;
const MAX_LINES = 60;

/** Waits until the VM ends. Returns the cause of a crash, or undefined after an orderly shutdown. */
export async function crashReport(vm: Pick<Pc, 'console' | 'exited'>): Promise<string | undefined> {
  const lines: string[] = [];
  using _listener = vm.console.onLine((line, isWhole) => {
    if (isWhole && lines.length < MAX_LINES && (lines.length > 0 || FIRST_LINE_OF_CRASH.test(line))) lines.push(line);
  });
  const { code, signal, stderr } = await vm.exited;
  if (code !== 0) return `QEMU ended with ${signal ?? `status ${code}`}\n${stderr}`.trimEnd();
  return lines.length === 0 ? undefined : ['its kernel crashed', ...lines].join('\n  ');
}
