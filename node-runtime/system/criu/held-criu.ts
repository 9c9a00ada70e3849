// Starts CRIU ahead of a job's pause and holds it before its main function (system/native/hold.h).
import type { Clock } from '../../common/base/clock.ts';
import { type ShimCall, type ShimEnd, type ShimStart, runShim, startShim } from '../linux/process/shim.ts';
import type { Child } from '../linux/process/spawn.ts';

const HOLD_ARGUMENT = '--plumpos-hold';
/** Loading takes a fraction of a second. After this time the migration goes on without waiting for it. */
const LOAD_TIMEOUT_MS = 5000;

/** At most one CRIU that waits for its turn. It has touched neither the job nor the images, and ends with the agent. */
export class HeldCriu {
  readonly #clock: Clock;
  #held: { readonly key: string; readonly child: Child; isLoaded: boolean } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts `shim criu`, and resolves when CRIU is loaded. If that fails, {@link run} starts it again and reports why. */
  async start(start: ShimStart): Promise<void> {
    if (this.#held?.key === keyOf(start)) return;
    await this.cancel();
    const child = startShim({ ...start, args: [...start.args, HOLD_ARGUMENT] });
    const held = { key: keyOf(start), child, isLoaded: false };
    this.#held = held;
    const { promise, resolve } = Promise.withResolvers<unknown>();
    using _timer = this.#clock.after(LOAD_TIMEOUT_MS, () => resolve(undefined));
    child.streams[0]?.once('data', () => resolve((held.isLoaded = true))).once('close', resolve);
    await promise;
  }

  /**
   * Like {@link runShim}. It releases the held CRIU if that was started for exactly this call.
   * @param lastArgument one more argument for CRIU, which need not be known when it is started
   */
  async run(call: ShimCall, lastArgument?: string): Promise<ShimEnd> {
    const held = this.#held;
    if (held?.isLoaded === true && held.key === keyOf(call) && held.child.wake(lastArgument)) {
      this.#held = undefined;
      return await runShim(call, held.child);
    }
    await this.cancel();
    return await runShim(lastArgument === undefined ? call : { ...call, args: [...call.args, lastArgument] });
  }

  /** Ends the held CRIU, if there is one. It exits when its socket closes. */
  async cancel(): Promise<void> {
    const child = this.#held?.child;
    this.#held = undefined;
    for (const stream of child?.streams ?? []) stream.destroy();
    using _timer = child && this.#clock.after(LOAD_TIMEOUT_MS, () => child.kill());
    await child?.exited;
  }
}

function keyOf({ args, records }: ShimStart): string {
  return JSON.stringify([args, records]);
}
