// The settings that `plumpos ctl` changes, and the file that stores them. See docs/reference/operating.md.
import os from 'node:os';
import { readFileSync } from 'node:fs';
import { boolean, choice, type Decoded, integer, object, optional } from '../../common/base/decoder.ts';
import type { HomeSettings } from '../../jobs/home/core/home-deps.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { Listeners } from '../../common/base/listeners.ts';
import { MAX_JOBS_PER_HOME } from '../../common/model/job/job-spec.ts';
import { DECAY, type Decay, MAX_INTERVAL_S } from '../../common/model/member/decay.ts';
import { POOL_DEFAULTS, POOL_FIELDS, type Role, ROLES } from '../../common/model/member/roles.ts';
import { MIN_SPEED, MAX_SPEED, STANDARD_SPEED } from '../../common/model/cpu/speed.ts';
import { replaceFile } from '../../system/linux/files/replace-file.ts';

/** The format of settings.json. */
const decodeJobSettings = object({
  /** The member takes no guests. */
  block: optional(boolean),
  /** No job migrates automatically. */
  stay: optional(boolean),
  /** This member's own jobs stay at home. */
  lstay: optional(boolean),
  /** The member neither sends nor receives load gossip. */
  quiet: optional(boolean),
  /** `bring` fetched this member's own jobs, and they stay until `nolstay`. */
  brought: optional(boolean),
  /** A head accepts the settings of `plumpos ctl --on` from other members. A node always does. */
  remote: optional(boolean),
  lostTtlSeconds: optional(integer(1, 2 ** 31)),
  orphanTtlSeconds: optional(integer(1, 2 ** 31)),
  /** How long a host keeps a user's access to this home's files after that user's last job there. */
  lingerSeconds: optional(integer(0, 3600)),
  jobs: optional(integer(1, MAX_JOBS_PER_HOME)),
  queue: optional(integer(0, 1_000_000)),
  moves: optional(integer(1, 64)),
  /** The disk space for one user's checkpoints. */
  checkpointsMB: optional(integer(0, 2 ** 30)),
  /** The speed of one CPU. It overrides the measured speed. */
  speed: optional(integer(MIN_SPEED, MAX_SPEED)),
  /** The speed at which one CPU-bound process is displayed as a load of 100. */
  yard: optional(integer(MIN_SPEED, MAX_SPEED)),
  /** See common/model/member/decay.ts. */
  decaySeconds: optional(integer(1, MAX_INTERVAL_S)),
  slowDecay: optional(integer(0, 1000)),
  fastDecay: optional(integer(0, 1000)),
  ...POOL_FIELDS,
  /** The role of `plumpos.role=` when `role` was set. After a boot with another one, that one applies. */
  bootRole: optional(choice(...ROLES)),
});
export type JobSettings = Decoded<typeof decodeJobSettings>;

/** A job that runs at home costs about 1 MB beside its program. With 2400 jobs, one user can have 2100. */
function defaultJobs(memoryBytes: number): number {
  return Math.min(2400, Math.max(200, Math.floor(memoryBytes / 2 ** 20 / 3)));
}

const DEFAULTS = {
  lostTtlSeconds: 120,
  orphanTtlSeconds: 72 * 3600,
  lingerSeconds: 30,
  jobs: defaultJobs(os.totalmem()),
  queue: 4000,
  moves: 2,
  checkpointsMB: 20_480,
  yard: STANDARD_SPEED,
  decaySeconds: DECAY.intervalS,
  slowDecay: DECAY.slow,
  fastDecay: DECAY.fast,
  ...POOL_DEFAULTS,
} as const;

/** The settings with the defaults filled in. */
type EffectiveSettings = JobSettings & Required<Pick<JobSettings, keyof typeof DEFAULTS | 'role'>>;

/** A member's settings. Every change is written to the file before it takes effect. */
export class SettingsFile {
  readonly #file: string;
  readonly #bootRole: Role;
  readonly #listeners = new Listeners();
  #settings: JobSettings;
  /** The results of {@link get} and {@link forHome}, which the queue asks for once per job and member. */
  #effective: EffectiveSettings | undefined;
  #forHome: HomeSettings | undefined;
  /** Called with the names of the settings that {@link set} changed. */
  onSet: ((names: readonly string[]) => void) | undefined;

  /**
   * @param defaults further defaults for this member; for example, a head blocks guests until its owner allows them
   * @param bootRole the role of `plumpos.role=`
   */
  constructor(file: string, defaults: JobSettings, bootRole: Role = 'single') {
    this.#bootRole = bootRole;
    this.#file = file;
    this.#settings = { ...defaults, ...readSettings(file) };
  }

  get(): EffectiveSettings {
    if (this.#effective !== undefined) return this.#effective;
    const { role = this.#bootRole, bootRole, ...others } = this.#settings;
    return (this.#effective = { ...DEFAULTS, ...others, role: bootRole === this.#bootRole ? role : this.#bootRole });
  }

  /** Calls `changed` after every change, whether by {@link set} or by {@link restore}. */
  onChange(changed: () => void): Disposable {
    return this.#listeners.add(changed);
  }

  /** @throws PlumpError PLUMP_PROTOCOL if a value is invalid, PLUMP_USAGE if two values conflict */
  set(patch: unknown): JobSettings {
    const given = { ...(patch as { speed?: unknown }) };
    const change = 'role' in given ? { ...given, bootRole: this.#bootRole } : given;
    const merged = { ...this.#settings, ...change };
    // JSON cannot carry undefined, so null removes a manual speed.
    this.#save({ ...merged, speed: merged.speed ?? undefined });
    this.onSet?.(Object.keys(change));
    return this.get();
  }

  /** Returns the stored settings, without the defaults. */
  stored(): JobSettings {
    return this.#settings;
  }

  /** Replaces all settings with those from a replica. @throws PlumpError as {@link set} does */
  restore(settings: unknown): void {
    this.#save(settings);
  }

  #save(settings: unknown): void {
    const decoded = decodeJobSettings(settings, 'set');
    checkDecay({ ...DEFAULTS, ...decoded });
    replaceFile(this.#file, `${JSON.stringify(decoded)}\n`, 0o600);
    this.#settings = decoded;
    this.#effective = undefined;
    this.#forHome = undefined;
    this.#listeners.notify();
  }

  decay(): Decay {
    const { decaySeconds, slowDecay, fastDecay } = this.get();
    return { intervalS: decaySeconds, slow: slowDecay, fast: fastDecay };
  }

  /** Returns the settings in the form that the home uses. */
  forHome(): HomeSettings {
    if (this.#forHome !== undefined) return this.#forHome;
    const { jobs, queue, lostTtlSeconds, orphanTtlSeconds, lingerSeconds, moves, stay, lstay, brought } = this.get();
    this.#forHome = {
      jobs,
      queue,
      lostTtlMs: lostTtlSeconds * 1000,
      orphanTtlMs: orphanTtlSeconds * 1000,
      lingerMs: lingerSeconds * 1000,
      movesPerMember: moves,
      stayHome: lstay === true || brought === true,
      stay: stay === true,
      role: this.get().role,
    };
    return this.#forHome;
  }
}

function checkDecay({ slowDecay, fastDecay }: Pick<EffectiveSettings, 'slowDecay' | 'fastDecay'>): void {
  if (slowDecay < fastDecay)
    throw new PlumpError(
      'PLUMP_USAGE',
      `the slow decay (${slowDecay}) must not be less than the fast decay (${fastDecay})`,
    );
}

function readSettings(file: string): JobSettings {
  try {
    return decodeJobSettings(JSON.parse(readFileSync(file, 'utf8')), file);
  } catch {
    return {};
  }
}
