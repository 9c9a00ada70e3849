// Finds the LAN addresses at which a migration can reach another member without the overlay.
import type { NodeView } from '../../common/model/member/member.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import type { Overlay } from '../../network/overlay/overlay.ts';
import type { LanPath } from '../../network/rpc/image-protocol.ts';

/** Returns the lookup by overlay address. A member whose overlay endpoint is unknown has no addresses. */
export function lanPaths(deps: {
  readonly overlay: Pick<Overlay, 'paths'>;
  members(): readonly NodeView[];
}): (member: string) => LanPath {
  return (member) => {
    const view = deps.members().find(({ overlay }) => overlay === member);
    const endpoint = deps.overlay.paths().find(({ id }) => id === view?.id)?.endpoint;
    const current = /^([\d.]+):\d+$/.exec(endpoint ?? '')?.[1];
    const own = deps.members().find(({ self }) => self)?.cpuFlags ?? [];
    const hasAesNi = own.includes('aes') && own.includes('pclmulqdq');
    return { addresses: view && current ? [current, ...view.addresses] : [], port: PORTS.images, hasAesNi };
  };
}
