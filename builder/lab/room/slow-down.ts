// Simulates a slow CPU by stopping and continuing QEMU.

/** One run-and-stop cycle. It is short for the VM's timers and long enough for ours. */
const CYCLE_MS = 20;

/**
 * Stops QEMU for part of the time. The VM's clock keeps running, so it sees a slow CPU. With QMP's `stop` it would see
 * a fast CPU and a clock that falls behind.
 * @param fraction the share of the time that it runs, 0 < fraction < 1.
 */
export function slowDown(pid: number, fraction: number): Disposable {
  let timer: NodeJS.Timeout | undefined;
  let ended = false;
  const send = (signal: NodeJS.Signals) => {
    try {
      process.kill(pid, signal);
    } catch {
      ended = true;
    }
  };
  const turn = (running: boolean) => {
    if (ended) return;
    send(running ? 'SIGCONT' : 'SIGSTOP');
    timer = setTimeout(turn, CYCLE_MS * (running ? fraction : 1 - fraction), !running);
    timer.unref();
  };
  turn(true);
  return {
    [Symbol.dispose]() {
      ended = true;
      clearTimeout(timer);
      send('SIGCONT');
    },
  };
}
