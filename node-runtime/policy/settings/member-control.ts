// Applies the settings that other members send, and applies a request of `plumpos ctl --on` to several members.
import pLimit from 'p-limit';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { EventRing } from '../../common/events/events.ts';
import { findNode } from '../../common/model/member/find-node.ts';
import type { SweepReport } from '../../common/model/job/job.ts';
import type {
  ControlOps,
  ControlRequest,
  ControlResult,
  MemberSettings,
  SettingsChange,
  SweepName,
} from '../../common/model/member/member-control.ts';
import { isLiving, type NodeView } from '../../common/model/member/member.ts';
import { POOL_DEFAULTS } from '../../common/model/member/roles.ts';
import type { MigrationStatus } from '../../common/model/member/status.ts';
import type { JobSettings } from './job-settings.ts';

export interface MemberControlDeps extends Readonly<Record<SweepName, () => Promise<SweepReport>>> {
  readonly settings: { get(): JobSettings; set(patch: JobSettings): unknown };
  readonly events: Pick<EventRing, 'publish'>;
  members(): readonly NodeView[];
  unfit(): string | undefined;
  /** Waits briefly until the settings would outlast a reboot. */
  isSaved?(): Promise<boolean>;
  readonly migration: { readonly status: Pick<MigrationStatus, 'reason'> };
}

const MAX_CONCURRENT_MEMBERS = 32;

/** Returns the operations on this member's settings for the member with the overlay address `sender`. */
export function controlFor(deps: MemberControlDeps, sender: string): ControlOps {
  const self = deps.members().find((member) => member.self);
  const isOpen = () => self?.kind === 'node' || deps.settings.get().remote === true;
  const admit = (what: string) => {
    if (sender === self?.overlay) return;
    if (!isOpen())
      throw new PlumpError(
        'PLUMP_DENIED',
        "this head accepts no settings from others until its owner runs 'plumpos ctl remote'",
      );
    const by = deps.members().find(({ overlay }) => overlay === sender)?.name ?? sender;
    deps.events.publish('settings.remote', `${by} requested ${what}`, { by, what });
  };
  const show = (): MemberSettings => {
    const { block = false, stay = false, lstay = false, brought = false, quiet = false, speed } = deps.settings.get();
    const { role = 'single', hours, idleSeconds, loadLimit, cpuLimit } = { ...POOL_DEFAULTS, ...deps.settings.get() };
    const pool = { role, hours, idleSeconds, loadLimit, cpuLimit };
    const [unfit, immobile] = [deps.unfit(), deps.migration.status.reason];
    const optional = { ...(speed && { speed }), ...(unfit && { unfit }), ...(immobile && { immobile }) };
    return { block, stay, lstay: lstay || brought, quiet, ...pool, remote: isOpen(), ...optional };
  };
  return {
    ctlShow: async () => show(),
    async ctlSet(change) {
      admit(
        Object.entries(change)
          .filter(([name]) => name !== 'zone')
          .map(([name, value]) => `${name}=${value}`)
          .join(' '),
      );
      deps.settings.set(patchOf(change));
      const isUnsaved = (await deps.isSaved?.()) === false;
      return { ...show(), ...(isUnsaved && { unsaved: true }) };
    },
    async ctlSweep(name) {
      admit(name);
      if (name === 'bring') deps.settings.set({ brought: true });
      return await deps[name]();
    },
  };
}

function patchOf(change: SettingsChange): JobSettings {
  return {
    ...change,
    ...(change.lstay === false && { brought: false }),
    ...(change.speed === 'measured' && { speed: undefined }),
  } as JobSettings;
}

/**
 * Applies a request to each member that it names. Without `set` and `sweep` it only reads their settings. A member
 * that fails does not affect the others.
 * @throws PlumpError PLUMP_USAGE before anything is changed, if a name matches no member
 */
export function controlMembers(
  members: readonly NodeView[],
  opsOf: (overlay: string) => ControlOps,
  { on, set, sweep }: ControlRequest,
): Promise<ControlResult[]> {
  const apply = async (ops: ControlOps) =>
    sweep === undefined
      ? { settings: await (set === undefined ? ops.ctlShow() : ops.ctlSet(set)) }
      : { report: await ops.ctlSweep(sweep) };
  return askMembers(members, on, (overlay) => apply(opsOf(overlay)));
}

/** Calls the chosen members. A failure becomes that member's `error`. @throws PlumpError PLUMP_USAGE for an unknown name */
export function askMembers<Answer extends object>(
  members: readonly NodeView[],
  on: ControlRequest['on'],
  ask: (overlay: string) => Promise<Answer>,
): Promise<({ name: string; overlay: string } & (Answer | { error: string }))[]> {
  const chosen = on === 'all' ? members.filter(isLiving) : [...new Set(on.map((name) => findNode(members, name)))];
  return pLimit(MAX_CONCURRENT_MEMBERS).map(chosen, async (member) => {
    const { name, overlay, state } = member;
    if (!isLiving(member)) return { name, overlay, error: `its state is ${state}` };
    try {
      return { name, overlay, ...(await ask(overlay)) };
    } catch (error) {
      return { name, overlay, error: messageOf(error) };
    }
  });
}
