// Routes a host's `reserve` and `discard` calls through its balancer.
import type { GuestRef, Reservation } from '../../common/model/job/guest.ts';
import type { HostOps } from '../../common/model/job/guest-ops.ts';
import type { MemberBalance } from './member-balance.ts';

/** Wraps a host so that a guest that arrives on a balancer's grant claims that grant, and frees it at its end. */
export function withReservations<T extends HostOps>(
  host: T,
  balance: () => Pick<MemberBalance, 'reserve' | 'ended'>,
): T {
  return new Proxy(host, {
    get(target, key) {
      if (key === 'reserve')
        return (ref: GuestRef, want: Reservation) => balance().reserve(ref, want, () => target.reserve(ref, want));
      if (key === 'discard')
        return (...args: Parameters<HostOps['discard']>) => {
          // The next job need not wait for the cleanup, but a reading during the cleanup counts this one again.
          balance().ended(args[0]);
          return target.discard(...args).finally(() => balance().ended(args[0]));
        };
      const part: unknown = Reflect.get(target, key);
      return typeof part === 'function' ? (part.bind(target) as unknown) : part;
    },
  });
}
