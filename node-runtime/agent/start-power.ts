// Wires up the local API of `plumpos off`, `plumpos reboot` and `plumpos wake`.
import type { Clock } from '../common/base/clock.ts';
import { PlumpError } from '../common/base/errors.ts';
import type { Log } from '../common/base/log.ts';
import { pollAfter } from '../common/base/paced-polls.ts';
import { type NodeView, withoutPredecessors } from '../common/model/member/member.ts';
import type { PowerApi } from '../common/model/member/power.ts';
import { chooseTargets, wakeTargets } from '../policy/power/core/known-nodes.ts';
import { switchNodes } from '../policy/power/core/switch-nodes.ts';
import { directPowerAt } from '../policy/power/direct-power.ts';
import { sendMagicPackets } from '../policy/power/linux/magic-packets.ts';
import { NodeMemory } from '../policy/power/node-memory.ts';
import type { NicSource } from './cluster/cluster-session.ts';
import type { Cluster } from './cluster/cluster.ts';

const REMEMBER_INTERVAL_MS = 5000;

interface PowerDeps {
  readonly isHead: boolean;
  readonly stateDirectory: string;
  readonly cluster: Cluster;
  readonly nics: NicSource;
  readonly clock: Clock;
  readonly log: Log;
}

/** On a head, this also begins to remember the nodes. */
export function startPower({ isHead, stateDirectory, cluster, nics, clock, log }: PowerDeps): PowerApi & Disposable {
  const memory = isHead ? new NodeMemory(stateDirectory, log) : undefined;
  let timer: Disposable | undefined;
  const poll = () => {
    memory?.see(cluster.views());
    timer = pollAfter(clock, REMEMBER_INTERVAL_MS, poll);
  };
  if (isHead) poll();
  const known = async () => {
    if (memory === undefined) throw new PlumpError('PLUMP_REFUSED', 'only a head remembers nodes and can wake them');
    memory.see(cluster.views());
    return wakeTargets(memory.list(), cluster.views());
  };
  return {
    async switch(request) {
      const { session } = cluster;
      const jobs = session?.jobs;
      if (session === undefined || jobs === undefined)
        throw new PlumpError('PLUMP_REFUSED', 'this member cannot reach others because it is not in a cluster');
      memory?.see(cluster.views());
      const members = withoutPredecessors(cluster.views());
      const opsOf = (member: NodeView) =>
        member.state === 'incompatible'
          ? directPowerAt(session, member, members[0]?.name ?? '')
          : jobs.powerAt(member.overlay);
      return await switchNodes({ members, opsOf, isServing: isHead && (await isServing()) }, request);
    },
    known,
    async wake(request) {
      const targets = chooseTargets(await known(), request);
      // An address with a label is listed as `eth0:1`.
      const names = nics.list().flatMap(({ name, carrier }) => (carrier ? [name.replace(/:.*/, '')] : []));
      const macs = targets.flatMap((target) => target.macs);
      if (macs.length > 0) await sendMagicPackets([...new Set(names)], macs, clock);
      return targets;
    },
    [Symbol.dispose]: () => timer?.[Symbol.dispose](),
  };
}

async function isServing(): Promise<boolean> {
  const { readBootRecord } = await import('../network/admit/boot-record-socket.ts');
  return await readBootRecord().then(
    () => true,
    () => false,
  );
}
