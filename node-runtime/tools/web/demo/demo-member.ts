// A member of the demo: the simulator's member with the real balancer, plus a name, a CPU type and settings.
import { Balancer } from '../../../policy/balance/core/balancer.ts';
import { nodeLoad } from '../../../policy/balance/core/load/node-load.ts';
import { BALANCE } from '../../../policy/balance/core/settings.ts';
import { SimMember, type SimWorld } from '../../../policy/balance/simulator/sim-member.ts';
import { VERSION } from '../../../common/base/version.ts';
import { placementObstacles } from '../../../jobs/home/core/start/placement.ts';
import { UNKNOWN_MODEL } from '../../../common/model/cpu/cpu-model.ts';
import type { Handle } from '../../../common/model/member/load-message.ts';
import { type NodeView, PROTOCOL } from '../../../common/model/member/member.ts';
import { POOL_DEFAULTS } from '../../../common/model/member/roles.ts';
import { textsOf } from '../../../common/model/obstacles/obstacle.ts';
import { roleRefusal } from '../../../policy/pools/core/role-refusal.ts';
import type { NodePower } from '../../../policy/power/core/node-power.ts';
import type { JobSettings } from '../../../policy/settings/job-settings.ts';

const OLD_CPU = ['avx', 'sse4_2'];
const NEW_CPU = ['avx', 'avx2', 'fma', 'sse4_2'];
const XSAVE = { mask: 7, bytes: 832 };
/** The PCs of the demo's room, which repeat. The first is the head. */
const MODELS = [
  { cpus: 4, speed: 12_000, memoryMB: 16_384, flags: NEW_CPU },
  { cpus: 4, speed: 10_500, memoryMB: 8192, flags: NEW_CPU },
  { cpus: 8, speed: 14_000, memoryMB: 16_384, flags: NEW_CPU },
  { cpus: 2, speed: 6500, memoryMB: 4096, flags: OLD_CPU },
  { cpus: 4, speed: 9000, memoryMB: 8192, flags: NEW_CPU },
  { cpus: 6, speed: 11_500, memoryMB: 8192, flags: NEW_CPU },
] as const;
/** The memory that a member uses without any job. */
const SYSTEM_MB = 300;

export class DemoMember extends SimMember {
  readonly name: string;
  readonly overlay: string;
  readonly cpuFlags: readonly string[];
  settings: JobSettings = {};
  /** Set by the first request to shut down since its boot. */
  power: NodePower | undefined;
  /** When the member lost power, on the simulator's clock. */
  offSinceMs = 0;

  constructor(handle: Handle, world: SimWorld) {
    const { flags, ...model } = MODELS[handle % MODELS.length] ?? MODELS[0];
    super(handle, { count: 1, ...model }, world, (deps) => new Balancer({ ...deps, settings: BALANCE }), false);
    this.name = handle === 0 ? 'head' : `lab-${String(handle).padStart(2, '0')}`;
    this.overlay = `fd00::${(handle + 1).toString(16)}`;
    this.cpuFlags = flags;
  }

  override boot(): void {
    super.boot();
    this.power = undefined;
    this.configure({});
  }

  override speed(): number {
    return this.settings.speed ?? super.speed();
  }

  override freeMB(): number {
    return super.freeMB() - SYSTEM_MB;
  }

  configure(patch: JobSettings): void {
    this.settings = { ...this.settings, ...patch };
    const { stay = false, lstay = false, brought = false, quiet = false, loadLimit = 0 } = this.settings;
    const block = this.#closed() !== undefined;
    (this.agent as Balancer | undefined)?.setKnobs({ block, stay, lstay: lstay || brought, quiet, loadLimit });
  }

  /** Returns why its role allows no guests. The owners of the demo's members are always away. */
  refusal(): string | undefined {
    return roleRefusal({ role: 'single', ...POOL_DEFAULTS, ...this.settings }, { isWithinHours: true, isAway: true });
  }

  #closed(): string | undefined {
    return this.settings.block === true ? 'takes no guests' : (this.power?.unfit ?? this.refusal());
  }

  /** Returns why the member cannot take a job, by the rules of a real home. */
  blockers(memoryMB: number, cpuFlags: readonly string[]): string[] {
    const closed = this.#closed();
    const candidate = { ...this.view(0), closed, immobile: undefined, runnable: 0, freeBytes: this.freeMB() * 2 ** 20 };
    return textsOf(
      placementObstacles(candidate, { ...candidate, memoryBytes: memoryMB * 2 ** 20, cpuFlags, moves: true }),
    );
  }

  view(nowMs: number): NodeView {
    const { name, overlay, cpuFlags, handle } = this;
    const { cpus, memoryMB } = this.kind;
    const figures = { work: this.work(), speed: this.speed(), cpus, freeMB: Math.max(0, this.freeMB()) };
    return {
      id: overlay,
      overlay,
      name,
      number: handle + 1,
      mapped: false,
      endpoints: [],
      addresses: [],
      macs: [`02:00:00:00:${handle.toString(16).padStart(4, '0').replace(/^../, '$&:')}`],
      incarnation: 1,
      version: 1,
      protocol: PROTOCOL,
      booted: 0,
      role: this.settings.role ?? 'single',
      image: VERSION,
      release: VERSION,
      kernel: '',
      criu: '4.1',
      cpus,
      memoryMB,
      cpuFlags,
      xsave: XSAVE,
      xsaveDisabled: 0,
      cpuModel: UNKNOWN_MODEL,
      abi: 'amd64',
      kind: handle === 0 ? 'head' : 'node',
      self: handle === 0,
      state: this.on ? 'alive' : 'dead',
      silentMs: this.on ? 0 : nowMs - this.offSinceMs,
      ...(this.on && nodeLoad({ ...figures, blocked: this.#closed() !== undefined, pressed: this.shortMB() > 0 }, 0)),
    };
  }
}
