// Serves the API between members.
import type { Home } from '../../jobs/home/core/home.ts';
import { discardedError, type HostRequestGuard } from '../../jobs/host/core/host-request-guard.ts';
import type { ImageReceiver } from '../../common/model/job/guest-ops.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';
import { withFaults } from '../../network/rpc/faults.ts';
import { type MemberServerDeps, startMemberServer } from '../../network/rpc/member-server.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { lanPaths } from './lan-paths.ts';

type MemberOperations = Pick<
  MemberServerDeps,
  'load' | 'keep' | 'untilRestored' | 'control' | 'power' | 'hardware' | 'confirm'
>;

export function serveMembers(
  deps: JobsDeps,
  home: Home,
  guard: HostRequestGuard,
  { guests, ...operations }: MemberOperations & { readonly guests: ImageReceiver },
): AsyncDisposable {
  const unlessDiscarded = async <T>(ref: GuestRef, receive: () => Promise<T>) => {
    if (guard.gone(ref)) throw discardedError(ref);
    return await receive();
  };
  return startMemberServer({
    listenTcp: (server, port) => deps.overlay.listenTcp(server, port),
    host: (sender) => withFaults('host', guard.for(sender)),
    home: (sender) => home.opsFor(sender),
    ...operations,
    wall: () => deps.clock.wall(),
    lanPathTo: lanPaths(deps),
    images: withFaults<ImageReceiver>('host', {
      admit: (ref, ...rest) => unlessDiscarded(ref, () => guests.admit(ref, ...rest)),
      receiveShim: (ref, ...rest) => unlessDiscarded(ref, () => guests.receiveShim(ref, ...rest)),
      receiveRound: (ref, ...rest) => unlessDiscarded(ref, () => guests.receiveRound(ref, ...rest)),
      receiveMemory: (ref, ...rest) => unlessDiscarded(ref, () => guests.receiveMemory(ref, ...rest)),
      receive: (ref, ...rest) => unlessDiscarded(ref, () => guests.receive(ref, ...rest)),
    }),
    log: deps.log,
  });
}
