// Switches the demo's nodes off and on with the code that real members use.
import type { Clock } from '../../../common/base/clock.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import type { PowerAction, PowerApi } from '../../../common/model/member/power.ts';
import { chooseTargets, wakeTargets } from '../../../policy/power/core/known-nodes.ts';
import { NodePower } from '../../../policy/power/core/node-power.ts';
import { switchNodes } from '../../../policy/power/core/switch-nodes.ts';
import type { DemoJobs } from './demo-jobs.ts';
import type { DemoMember } from './demo-member.ts';
import type { DemoWorld } from './demo-world.ts';

const BOOT_MS = 4000;

export function demoPower(world: DemoWorld, jobs: DemoJobs, clock: Clock, views: () => readonly NodeView[]): PowerApi {
  const boot = (member: DemoMember) => clock.after(BOOT_MS, () => world.setPower(member, true));
  const shutDown = async (member: DemoMember, action: PowerAction) => {
    world.setPower(member, false);
    if (action === 'reboot') boot(member);
  };
  const powerOf = (member: DemoMember) =>
    (member.power ??= new NodePower({
      clock,
      members: () => views().map((view) => ({ ...view, self: view.overlay === member.overlay })),
      belongings: () => ({ jobs: [], checkpoints: 0, hasScratchFiles: false }),
      guests: async () =>
        [...world.jobs.values()]
          .filter(({ host }) => host === member.handle)
          .map(({ id, spec }) => ({
            ref: { home: world.home.overlay, id: `demo-${id}`, generation: 1 },
            state: 'running',
            command: spec.argv.join(' '),
          })),
      cantmove: async ({ id }) => (await jobs.why(Number(id.replace('demo-', '')))).reasons,
      expel: () => jobs.sweep(({ host }) => host === member.handle, 'best'),
      risks: async () => [],
      shutDown: (action) => shutDown(member, action),
      publish: () => {},
    }));
  const known = async () => {
    const nodes = views().flatMap(({ kind, name, macs }) => (kind === 'node' ? [{ name, macs }] : []));
    return wakeTargets(nodes, views());
  };
  const opsOf = ({ overlay }: { readonly overlay: string }) => powerOf(jobs.named(overlay)).opsFor(world.home.overlay);
  return {
    switch: (request) => switchNodes({ members: views(), opsOf, isServing: false }, request),
    known,
    async wake(request) {
      const targets = chooseTargets(await known(), request);
      for (const { name } of targets) boot(jobs.named(name));
      return targets;
    },
  };
}
