import { JobLinks } from './job-links.ts';
import { loadJobModules } from './job-modules.ts';
import { reachServers } from './lost-servers.ts';
import { type NetworkNamespace, openNamespace } from '../../linux/netns.ts';
import { nftLibrary } from '../../linux/nft.ts';
import { OverlayFirewall } from '../../overlay/linux/overlay-firewall.ts';
import { runCommand } from '../../linux/run-command.ts';

/**
 * What the jobs of one member do to the overlay's namespace. One for home's part and the host's part together: each of its
 * parts remembers what it has set.
 */
export interface JobNetwork {
  /** Overlay address of this member. */
  readonly self: string;
  readonly namespace: NetworkNamespace;
  readonly links: JobLinks;
  readonly gate: OverlayFirewall;
}

/** @param file name of the overlay's namespace */
export async function openJobNetwork(file: string, self: string): Promise<JobNetwork & Disposable> {
  await loadJobModules(runCommand);
  const namespace = openNamespace(file);
  await reachServers(namespace);
  return {
    self,
    namespace,
    links: new JobLinks(namespace, self, runCommand),
    gate: new OverlayFirewall(nftLibrary(namespace)),
    [Symbol.dispose]: () => namespace[Symbol.dispose](),
  };
}
