// Tracks the phases of a boot from the serial console and the agent's API, and detects boot failures.

import { setTimeout as wait } from 'node:timers/promises';
import { PlumpError } from '#runtime/common/base/errors.ts';
import type { Status } from '#runtime/common/model/member/status.ts';
import { PATHS } from '#runtime/common/model/paths.ts';
import type { Qmp } from './qmp.ts';
import { readTextScreen } from './text-screen.ts';
import type { Pc } from './types.ts';

/** The phases in order. The node announces `initrd` to `agent` with lines on the console. */
const BOOT_PHASES = ['firmware', 'kernel', 'initrd', 'medium', 'root', 'init', 'agent', 'ready', 'joined'] as const;

export type BootPhase = (typeof BOOT_PHASES)[number];

/** A phase that was reached, and when. */
export interface ReachedPhase {
  readonly phase: BootPhase;
  /** Since power-on. */
  readonly seconds: number;
}

const POLL_MS = 250;
const SCREEN_MS = 5000;

export class BootWatch implements Disposable {
  readonly vm: Pc;
  readonly reached: ReachedPhase[] = [];
  readonly #onPhase: (reached: ReachedPhase) => void;
  readonly #failure = Promise.withResolvers<never>();
  readonly #lines: Disposable;
  readonly #ended = new AbortController();

  constructor(vm: Pc, onPhase: (reached: ReachedPhase) => void) {
    this.vm = vm;
    this.#onPhase = onPhase;
    this.#failure.promise.catch(() => {});
    this.#reach('firmware', 0);
    this.#lines = vm.console.onLine((line, whole) => whole && this.#line(line));
    void vm.exited.then((exit) => {
      const reason =
        exit.signal === 'SIGKILL'
          ? 'it was killed or reached its time limit'
          : exit.stderr || 'the guest switched off or rebooted';
      this.fail(`the virtual machine ended: ${reason}`);
    });
  }

  /** The last phase reached. */
  get phase(): BootPhase {
    return this.reached.at(-1)?.phase ?? 'firmware';
  }

  /**
   * Waits for the agent.
   * @throws PlumpError PLUMP_VM when the boot fails first, or the signal's reason.
   */
  async until(phase: 'ready' | 'joined', signal: AbortSignal): Promise<Status> {
    const stop = AbortSignal.any([signal, this.#ended.signal]);
    return await Promise.race([this.#follow(phase, stop), this.#failure.promise]);
  }

  /** Returns the failed checks of `plumpos status` on one line, or '' if there are none or no agent answers. */
  async failedChecks(): Promise<string> {
    if (this.phase !== 'ready') return '';
    const status = await this.#get<Status>('/v1/status').catch(() => undefined);
    return (status?.checks ?? []).flatMap(({ ok, text }) => (ok ? [] : [text])).join('; ');
  }

  /** Polls the BIOS text screen, the only place where a kernel reports that it cannot run on this CPU. */
  async watchScreen(qmp: Qmp): Promise<void> {
    const signal = this.#ended.signal;
    while (this.phase === 'firmware') {
      await wait(SCREEN_MS, undefined, { signal });
      const rows = await readTextScreen(qmp);
      const complaint = rows.find((row) => row.includes('kernel requires'));
      if (complaint !== undefined) return this.fail(complaint);
    }
  }

  /** Fails the boot, which rejects {@link until}. */
  fail(reason: string): void {
    this.#failure.reject(new PlumpError('PLUMP_VM', reason));
  }

  [Symbol.dispose](): void {
    this.#lines[Symbol.dispose]();
    this.#ended.abort();
  }

  async #follow(phase: 'ready' | 'joined', signal: AbortSignal): Promise<Status> {
    await this.vm.channel.ready(signal);
    for (;;) {
      const health = await this.#get<{ phase: string }>('/healthz');
      if (health !== undefined) this.#reach('ready');
      if (health?.phase === 'joined') this.#reach('joined');
      if (health !== undefined && (phase === 'ready' || health.phase === 'joined')) {
        const status = await this.#get<Status>('/v1/status');
        if (status !== undefined) return status;
      }
      await wait(POLL_MS, undefined, { signal });
    }
  }

  /** Queries the agent. Returns undefined if it does not answer with status 200. */
  async #get<T>(path: string): Promise<T | undefined> {
    try {
      const answer = await this.vm.channel.request(PATHS.agentSocket, path, { timeoutMs: 10_000 });
      return answer.status === 200 ? (JSON.parse(answer.body) as T) : undefined;
    } catch (error) {
      if (error instanceof PlumpError && error.code === 'PLUMP_VM') throw error;
      return undefined;
    }
  }

  #line(line: string): void {
    const [, error] = /plumpos: error (.*)/.exec(line) ?? [];
    if (error !== undefined) return this.fail(error);
    if (/Kernel panic/.test(line)) return this.fail(line.replace(/^\[[^\]]*\]\s*/, ''));
    if (/Linux version \d/.test(line)) return this.#reach('kernel');
    const [, phase] = /plumpos: (\w+)$/.exec(line) ?? [];
    if (phase !== undefined && isPhase(phase)) this.#reach(phase);
  }

  #reach(phase: BootPhase, seconds = (performance.now() - this.vm.poweredOn) / 1000): void {
    if (this.reached.some((entry) => entry.phase === phase)) return;
    const reached = { phase, seconds: Math.round(seconds * 100) / 100 };
    this.reached.push(reached);
    this.#onPhase(reached);
  }
}

function isPhase(text: string): text is BootPhase {
  return (BOOT_PHASES as readonly string[]).includes(text);
}
