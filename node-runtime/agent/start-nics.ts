// Chooses the NIC service for this kind of member.
import { runCommand } from '../system/linux/process/run-command.ts';
import { PATHS } from '../common/model/paths.ts';
import { Nics, type NicsDeps } from '../network/nic/nics.ts';
import { ObservedNics } from '../network/nic/observed-nics.ts';

/** A node configures its NICs. A head only observes them, because its own system manages the network. */
export function startNics(
  kind: 'node' | 'head',
  { log, ...deps }: Pick<NicsDeps, 'config' | 'clock' | 'log' | 'publish'>,
): Nics | ObservedNics {
  if (kind === 'head') return new ObservedNics(deps.clock);
  const system = { run: runCommand, random: Math.random, scratch: PATHS.run };
  return new Nics({ ...deps, ...system, log: log.child({ service: 'nics' }) });
}
