// Scripts an interaction with the serial console of a VM.

import type { Vm } from '#builder/lab/types.ts';

/** Types each text and waits for its pattern. Only output that arrives after the typing can match. */
export async function dialogue(vm: Vm, pieces: readonly (readonly [string, RegExp])[]): Promise<void> {
  for (const [typed, answer] of pieces) {
    const answered = Promise.withResolvers<void>();
    using _ = vm.console.onLine((line) => answer.test(line) && answered.resolve());
    const timer = setTimeout(
      () =>
        answered.reject(new Error(`no ${answer} after '${typed.trim()}': ${vm.console.lines.slice(-5).join('\n')}`)),
      120_000,
    );
    vm.console.write(typed);
    await answered.promise.finally(() => clearTimeout(timer));
  }
}
