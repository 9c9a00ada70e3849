// Wires up the direct calls of a session: the search for members on other networks, and the power of this member.
import type { Clock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { type DirectPort, openDirectPort } from '../../network/discovery/direct-port.ts';
import { PeerSearch, type PeerSearchDeps } from '../../network/discovery/peer-search.ts';
import type { PowerOps } from '../../common/model/member/power.ts';
import { answerPower } from '../../policy/power/direct-power.ts';

interface DirectDeps extends Omit<PeerSearchDeps, 'port'> {
  readonly secret: Uint8Array;
  powerFor(by: string): PowerOps | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

export interface DirectServices extends Disposable {
  readonly port: DirectPort;
  readonly search: PeerSearch;
}

export function startDirectServices(deps: DirectDeps): DirectServices {
  const handle = async (name: string, args: unknown): Promise<unknown> => {
    if (name === 'search') return search.answer(args);
    if (name === 'members') return search.list(args);
    if (name === 'power') return await answerPower(args, deps.members()[0]?.id ?? '', deps.powerFor);
    throw new PlumpError('PLUMP_PROTOCOL', `its release does not know the call '${name}'`);
  };
  const port = openDirectPort({ ...deps, handle });
  const search: PeerSearch = new PeerSearch({ ...deps, port });
  search.start();
  return {
    port,
    search,
    [Symbol.dispose]() {
      search[Symbol.dispose]();
      port[Symbol.dispose]();
    },
  };
}
