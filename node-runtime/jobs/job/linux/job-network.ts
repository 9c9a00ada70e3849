// Opens the parts of the overlay's network namespace that jobs use.
import { JobLinks } from './job-links.ts';
import { loadJobModules } from './job-modules.ts';
import { type NetworkNamespace, openNamespace } from '../../../system/linux/net/netns.ts';
import { NftSocket } from '../../../system/linux/net/nftables/nft-direct.ts';
import { OverlayFirewall } from '../../../network/overlay/linux/overlay-firewall.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';

/** A member's home and host roles must share one instance, because `links` and `gate` cache their kernel state. */
export interface JobNetwork {
  /** The overlay address of this member. */
  readonly self: string;
  readonly namespace: NetworkNamespace;
  readonly links: JobLinks;
  readonly gate: OverlayFirewall;
}

/** @param file the path of the overlay's network namespace */
export async function openJobNetwork(file: string, self: string): Promise<JobNetwork & Disposable> {
  await loadJobModules(runCommand);
  const namespace = openNamespace(file);
  const links = new JobLinks(namespace, self);
  const nft = new NftSocket(namespace);
  return {
    self,
    namespace,
    links,
    gate: new OverlayFirewall(async (commands) => nft.run(commands)),
    [Symbol.dispose]() {
      links[Symbol.dispose]();
      nft[Symbol.dispose]();
      namespace[Symbol.dispose]();
    },
  };
}
