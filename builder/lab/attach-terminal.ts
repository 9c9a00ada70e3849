// Shows the serial console of a VM on this process's terminal.

import type { Vm } from './types.ts';

const CTRL_C = 3;

/**
 * With `keys`, typed input goes to the VM. Ctrl-C is the exception: it interrupts this process, so that the user can
 * always stop the VM.
 */
export function attachTerminal(vm: Vm, keys: boolean): Disposable {
  using stack = new DisposableStack();
  stack.use(vm.console.onBytes((chunk) => void process.stdout.write(chunk)));
  const { stdin } = process;
  if (keys && stdin.isTTY) {
    const onInput = (chunk: Buffer) => {
      if (chunk.includes(CTRL_C)) process.kill(process.pid, 'SIGINT');
      else vm.console.write(chunk);
    };
    stdin.setRawMode(true);
    stdin.on('data', onInput);
    stack.defer(() => {
      stdin.off('data', onInput);
      stdin.setRawMode(false);
      stdin.pause();
    });
  }
  return stack.move();
}
