// Decides whether jobs can migrate to and from this member, and with which CRIU binary. A real dump and restore
// decides. Until it has given a result, the table of known incompatibilities stands in.
import { type Abi, NO_CRIU_ON_32_BIT } from '../../common/model/cpu/architecture.ts';
import { nextBackoffMs } from '../../common/base/backoff.ts';
import type { Clock } from '../../common/base/clock.ts';
import { unmetCriuNeed } from '../../common/model/criu-versions.ts';
import type { MigrationStatus } from '../../common/model/member/status.ts';
import type { InstalledCriu } from './installed.ts';
import type { ProbeResult } from './probe.ts';

/** What {@link MigrationSupport} needs. */
export interface MigrationSupportDeps {
  /** In order of preference. */
  readonly installed: readonly InstalledCriu[];
  /** `build` is the kernel's build string (uname -v), which changes with updates that keep the release. */
  readonly machine: { readonly kernel: string; readonly build: string; readonly cpuFlags: readonly string[] };
  readonly abi?: Abi;
  readonly clock: Clock;
  probe(criu: InstalledCriu): Promise<ProbeResult>;
  /** Is called instead of `probe` when an earlier success still applies. */
  warmUp(criu: InstalledCriu): Promise<void>;
  /** Stores the fingerprint of the last successful test. */
  readonly store: { read(): string | undefined; write(fingerprint: string): void };
}

const RETRY_BACKOFF = { initialMs: 30_000, maxMs: 3_600_000 };
/** Other members accept a reason of at most 256 printable characters. */
const MAX_REASON_LENGTH = 250;
const NO_CRIU = 'has no CRIU, or a kernel without CONFIG_CHECKPOINT_RESTORE';

/** Only a success is stored. Any other result may be temporary, so the test is repeated with backoff. */
export class MigrationSupport implements Disposable {
  readonly #deps: MigrationSupportDeps;
  /** The binaries with no known incompatibility come first. */
  readonly #candidates: readonly InstalledCriu[];
  #chosen: InstalledCriu | undefined;
  #status: MigrationStatus;
  #listener: ((status: MigrationStatus) => void) | undefined;
  #retryMs = RETRY_BACKOFF.initialMs;
  #retry: Disposable | undefined;
  #started = false;
  #disposed = false;

  constructor(deps: MigrationSupportDeps) {
    this.#deps = deps;
    const isSuspect = (criu: InstalledCriu) => Number(this.#unmetNeed(criu) !== undefined);
    this.#candidates = deps.installed.toSorted((a, b) => isSuspect(a) - isSuspect(b));
    const stored = deps.store.read();
    const proven = this.#candidates.find((criu) => this.#fingerprint(criu) === stored);
    this.#chosen = proven ?? this.#candidates[0];
    this.#status = proven ? { state: 'works', criu: proven.version } : this.#untestedStatus();
  }

  get status(): MigrationStatus {
    return this.#status;
  }

  /** The CRIU binary to run. */
  get program(): string {
    return this.#chosen?.program ?? 'criu';
  }

  /** The version that this member announces. It is empty if jobs cannot migrate. */
  get usableVersion(): string {
    return this.#status.reason === undefined ? this.#status.criu : '';
  }

  /** Sets the function that is called when the state changes. */
  onChange(listener: (status: MigrationStatus) => void): void {
    this.#listener = listener;
  }

  /** Runs the first test. Later calls do nothing. */
  async start(): Promise<void> {
    if (this.#started || this.#chosen === undefined) return;
    this.#started = true;
    await (this.#status.state === 'works' ? this.#deps.warmUp(this.#chosen) : this.#test());
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    this.#retry?.[Symbol.dispose]();
  }

  async #test(): Promise<void> {
    let failure: MigrationStatus | undefined;
    for (const criu of this.#candidates) {
      const result = await this.#deps.probe(criu);
      if (this.#disposed) return;
      if (result.outcome === 'works') return this.#succeed(criu);
      if (result.outcome === 'inconclusive') return this.#retryLater();
      failure ??= { state: 'fails', criu: criu.version, reason: this.#reason(criu, result.reason) };
    }
    if (failure) this.#update(failure);
    this.#retryLater();
  }

  #succeed(criu: InstalledCriu): void {
    this.#chosen = criu;
    this.#deps.store.write(this.#fingerprint(criu));
    this.#update({ state: 'works', criu: criu.version });
  }

  #retryLater(): void {
    this.#retry = this.#deps.clock.after(this.#retryMs, () => void this.#test());
    // The test is expensive and its result rarely changes, so each failure counts double.
    this.#retryMs = nextBackoffMs(RETRY_BACKOFF, this.#retryMs, 2);
  }

  #update(status: MigrationStatus): void {
    const changed = status.state !== this.#status.state;
    this.#status = status;
    if (changed) this.#listener?.(status);
  }

  #untestedStatus(): MigrationStatus {
    const criu = this.#chosen;
    if (criu === undefined)
      return { state: 'fails', criu: '', reason: this.#deps.abi === 'i386' ? NO_CRIU_ON_32_BIT : NO_CRIU };
    const reason = this.#unmetNeed(criu) === undefined ? {} : { reason: this.#reason(criu) };
    return { state: 'untested', criu: criu.version, ...reason };
  }

  #reason(criu: InstalledCriu, failure?: string): string {
    const causes = [this.#unmetNeed(criu), failure].filter((cause) => cause !== undefined);
    const reason = `has CRIU ${criu.version}, which does not work there: ${causes.join('; ')}`;
    return reason.replace(/[^ -~]/g, '?').slice(0, MAX_REASON_LENGTH);
  }

  #unmetNeed({ version }: InstalledCriu): string | undefined {
    const { kernel, cpuFlags } = this.#deps.machine;
    return unmetCriuNeed(version, kernel, cpuFlags);
  }

  #fingerprint(criu: InstalledCriu): string {
    return JSON.stringify({ ...criu, ...this.#deps.machine });
  }
}
