// Lets a node that has no key wait for `plumpos admit`.
import { readFileSync } from 'node:fs';
import type { AdmissionPort } from '../../network/admit/admission-port.ts';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { type AgentIdentity, ownName } from '../../network/membership/own-facts.ts';
import { encodeJoinCode } from '../../common/model/join-code.ts';
import type { Cluster } from './cluster.ts';
import type { NicSource } from './cluster-session.ts';

interface AdmissionDeps {
  readonly identity: AgentIdentity;
  readonly cluster: Cluster;
  readonly nics: NicSource;
  readonly clock: Clock;
  readonly log: Log;
}

/** Returns undefined for a head and for a node that has a key, neither of which then loads the key exchange. */
export async function awaitAdmission(deps: AdmissionDeps): Promise<AdmissionPort | undefined> {
  const { identity, cluster, nics, clock, log } = deps;
  if (identity.kind === 'head' || cluster.hasSecret) return undefined;
  try {
    const { AdmissionPort, bootServerKey } = await import('../../network/admit/admission-port.ts');
    return new AdmissionPort({
      name: () => ownName(identity.config),
      macs: () => nics.list().map(({ mac }) => mac),
      bootServer: bootServerKey(readFileSync('/proc/cmdline', 'latin1')),
      hasSecret: () => cluster.hasSecret,
      join: (secret) => cluster.join(encodeJoinCode(secret)),
      clock,
      log,
    });
  } catch (error) {
    log.warn('cannot wait for plumpos admit, so the join code must be typed', { error: messageOf(error) });
    return undefined;
  }
}
