// Opens the clients for other members, the network of jobs, and the servers of this home's files.
import { hostRole } from '../../jobs/home-services/core/host-role.ts';
import { startHomeKernel } from '../../jobs/home-services/home-kernel.ts';
import { UserLinks } from '../../jobs/home-services/linux/user-links.ts';
import { openJobNetwork } from '../../jobs/job/linux/job-network.ts';
import { PATHS } from '../../common/model/paths.ts';
import { OVERLAY_NAMESPACE } from '../../network/overlay/overlay.ts';
import { ImageClient } from '../../network/rpc/image-client.ts';
import { MemberClient } from '../../network/rpc/member-client.ts';
import type { JobsDeps } from './jobs-deps.ts';
import { lanPaths } from './lan-paths.ts';
import type { JobUser } from '../../common/model/job/job-spec.ts';

export type Connections = Awaited<ReturnType<typeof openConnections>>;

export async function openConnections(services: AsyncDisposableStack, deps: JobsDeps) {
  const { overlay, clock, log } = deps;
  const nameOf = (member: string) => deps.members().find((view) => view.overlay === member)?.name ?? member;
  const connectTcp = (address: string, port: number) => overlay.connectTcp(address, port);
  const client = services.use(new MemberClient({ connectTcp, nameOf }));
  const images = services.use(new ImageClient({ connectTcp, nameOf, lanPathTo: lanPaths(deps), log }));
  const network = services.use(await openJobNetwork(OVERLAY_NAMESPACE, overlay.self.overlay));
  const homeLog = log.child({ service: 'home-services' });
  const userLinks = services.use(new UserLinks(network.namespace, network.gate, homeLog));
  const roleOf = (member: string) =>
    hostRole(
      deps.members().find((view) => view.overlay === member),
      deps.members().find(({ self }) => self),
    );
  const installedOf = (uid: number) => deps.installed.of(uid);
  const rulesOf = (user: JobUser) => deps.confinements?.argumentsOf(user) ?? [];
  const kernel = services.use(
    startHomeKernel({ network, userLinks, roleOf, installedOf, rulesOf, run: PATHS.run, clock, log: homeLog }),
  );
  return { nameOf, client, images, network, kernel };
}
