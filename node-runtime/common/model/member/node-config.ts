// The configuration of an image, and of a node that has booted it.
import type { Role } from './roles.ts';

/** The contents of `plumpos/config.json` on the boot medium. */
export interface ImageConfig {
  /** Format of this file. */
  readonly format: 1;
  /** Identity of the build: the first 16 hex digits of the hash over all inputs. */
  readonly image: string;
  /** Version of PlumpOS. */
  readonly version: string;
  /** Cluster secret as a join code (common/model/join-code.ts), absent from an image built with `--no-key`. */
  readonly join?: string;
  /** Enables a root shell on the consoles: `open`, or the hash of its password. Only the boot scripts read it. */
  readonly rootShell?: string;
  /** The sealed configuration of wpa_supplicant, on the ISO of `build --wifi`. */
  readonly wifi?: string;
}

/** The configuration that the boot scripts pass to the agent: that of the image, plus the kernel arguments. */
export interface NodeConfig extends ImageConfig {
  /** `plumpos.hostname=` */
  readonly hostname?: string;
  /** `plumpos.ip=IF:ADDR/PREFIX[:GW]`, each as given. */
  readonly addresses: readonly string[];
  /** `plumpos.peer=`, as given. */
  readonly peers?: string;
  /** `plumpos.nodhcp` */
  readonly noDhcp: boolean;
  /** `plumpos.role=`. `plumpos ctl role` overrides it. */
  readonly role: Role;
  /** The value of `plumpos.role=`, if it is not a valid role. */
  readonly unknownRole?: string;
  readonly debug: boolean;
}
