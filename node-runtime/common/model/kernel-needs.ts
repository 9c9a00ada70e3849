// Checks a kernel's configuration, modules and version against what PlumpOS needs.
import { unmetCriuNeed } from './criu-versions.ts';

/** What is known about a kernel when it is checked. */
export interface KernelFacts {
  /** As `uname -r` prints it. */
  readonly release: string;
  /** The options of its configuration. Absent if the configuration is unknown. */
  readonly config?: ReadonlyMap<string, string>;
  /** The names of its modules, including built-in ones. Absent if the kernel came without modules. */
  readonly modules?: ReadonlySet<string>;
  /** Whether it is signed for Secure Boot. */
  readonly signed: boolean;
}

/**
 * A configuration option, and the module that it produces if it is not built in. If the configuration is unknown, the
 * module's presence stands for the option, and an option without a module is unknown.
 */
interface Option {
  readonly option: string;
  readonly module?: string;
}

/** A feature of PlumpOS. It needs every option in `all`, and all options of at least one alternative in `ways`. */
interface Need {
  readonly feature: string;
  /** Without an essential feature the image does not boot, which is an error. Any other gap is a warning. */
  readonly essential: boolean;
  readonly all: readonly Option[];
  readonly ways?: readonly (readonly Option[])[];
  /** Tells the user what will not work without it. */
  readonly without: string;
}

/** One result of a check. */
export interface KernelFinding {
  readonly level: 'error' | 'warning';
  readonly feature: string;
  /** The missing options, with their CONFIG_ prefix. Empty if the finding is not about options. */
  readonly missing: readonly string[];
  /** What will not work, and what is missing for it, in one line. */
  readonly text: string;
}

const o = (option: string, module?: string): Option => (module === undefined ? { option } : { option, module });

const CDROM = [o('ISO9660_FS', 'isofs'), o('BLK_DEV_SR', 'sr_mod')];
const USB = [o('USB_STORAGE', 'usb_storage'), o('BLK_DEV_SD', 'sd_mod'), o('ISO9660_FS', 'isofs')];

/** Each feature, the options and modules that it needs, and what fails without them. */
const NEEDS: readonly Need[] = [
  {
    feature: 'initrd',
    essential: true,
    all: [
      o('BLK_DEV_INITRD'),
      o('DEVTMPFS'),
      o('PROC_FS'),
      o('SYSFS'),
      o('TMPFS'),
      o('BINFMT_ELF'),
      o('BINFMT_SCRIPT'),
    ],
    without: 'the kernel cannot start anything from the initrd',
  },
  {
    feature: 'root',
    essential: true,
    all: [o('SQUASHFS', 'squashfs'), o('OVERLAY_FS', 'overlay'), o('BLK_DEV_LOOP', 'loop')],
    without: 'the root file system cannot be mounted',
  },
  {
    feature: 'medium',
    essential: true,
    all: [],
    ways: [
      [...CDROM, o('SATA_AHCI', 'ahci')],
      [...CDROM, o('ATA_PIIX', 'ata_piix')],
      [...USB, o('USB_XHCI_PCI', 'xhci_pci')],
      [...USB, o('USB_EHCI_PCI', 'ehci_pci')],
      [o('VIRTIO_BLK', 'virtio_blk'), o('ISO9660_FS', 'isofs')],
    ],
    without: 'no way is left to any medium: CD, USB stick or virtual disk',
  },
  {
    feature: 'network',
    essential: true,
    all: [o('NET'), o('INET'), o('UNIX', 'unix'), o('PACKET', 'af_packet')],
    without: 'the node cannot reach the network at all',
  },
  {
    feature: 'overlay network',
    essential: false,
    all: [o('WIREGUARD', 'wireguard'), o('NET_NS'), o('IPV6', 'ipv6')],
    without: 'the node has no encrypted overlay and stays alone',
  },
  {
    feature: 'running jobs',
    essential: false,
    all: [o('SECCOMP_FILTER')],
    without: 'no job starts here but those of root',
  },
  {
    feature: 'unlike CPUs',
    essential: false,
    all: [o('FANOTIFY_ACCESS_PERMISSIONS')],
    without: 'no job runs here whose home has a newer CPU',
  },
  {
    feature: 'moving jobs',
    essential: false,
    all: [
      ...['CHECKPOINT_RESTORE', 'NAMESPACES', 'PID_NS', 'IPC_NS', 'UTS_NS', 'USER_NS', 'CGROUPS', 'CGROUP_FREEZER'].map(
        (one) => o(one),
      ),
      ...['FHANDLE', 'EVENTFD', 'EPOLL', 'SYSVIPC', 'USERFAULTFD'].map((one) => o(one)),
    ],
    without: 'jobs cannot be checkpointed or restored here, so none moves',
  },
  {
    feature: 'pre-copy',
    essential: false,
    all: [o('MEM_SOFT_DIRTY')],
    without: 'a job that migrates from here is stopped while all its memory is copied',
  },
  {
    feature: 'moving sockets',
    essential: false,
    all: [
      o('UNIX_DIAG', 'unix_diag'),
      o('INET_DIAG', 'inet_diag'),
      o('INET_TCP_DIAG', 'tcp_diag'),
      o('INET_UDP_DIAG', 'udp_diag'),
      o('INET_RAW_DIAG', 'raw_diag'),
      o('NETLINK_DIAG', 'netlink_diag'),
      o('PACKET_DIAG', 'af_packet_diag'),
    ],
    without: 'no job that has a socket open can move',
  },
  {
    feature: 'home files',
    essential: false,
    all: [o('FUSE_FS', 'fuse')],
    without: 'jobs of other members cannot see their files here',
  },
  {
    feature: 'job network',
    essential: false,
    all: [
      o('VETH', 'veth'),
      o('TUN', 'tun'),
      o('IPV6_TUNNEL', 'ip6_tunnel'),
      o('NF_TABLES', 'nf_tables'),
      o('NFT_CT', 'nft_ct'),
      o('NFT_NAT', 'nft_nat'),
      o('NFT_MASQ', 'nft_masq'),
    ],
    without: 'jobs have no network of their own, and the overlay no input filter',
  },
  {
    feature: 'measuring load',
    essential: false,
    all: [],
    ways: [[o('SCHEDSTATS')], [o('PSI')]],
    without: 'what waits for a CPU there is not seen, so that jobs stay on a crowded member',
  },
  {
    feature: 'power button',
    essential: false,
    all: [o('ACPI_BUTTON', 'button'), o('INPUT_EVDEV', 'evdev')],
    without: 'the power button does not shut the node down cleanly',
  },
];

/** The drivers that most PCs need. `plumpos boot` has virtio devices, so it does not show that one is missing. */
const COMMON_DRIVERS: Readonly<Record<string, readonly Option[]>> = {
  NIC: [
    o('E1000', 'e1000'),
    o('E1000E', 'e1000e'),
    o('IGB', 'igb'),
    o('IGC', 'igc'),
    o('R8169', 'r8169'),
    o('TIGON3', 'tg3'),
    o('ALX', 'alx'),
    o('SKY2', 'sky2'),
    o('USB_RTL8152', 'r8152'),
  ],
  USB: [
    o('USB_XHCI_PCI', 'xhci_pci'),
    o('USB_EHCI_PCI', 'ehci_pci'),
    o('USB_STORAGE', 'usb_storage'),
    o('USB_UAS', 'uas'),
    o('USB_HID', 'usbhid'),
  ],
  disk: [
    o('SATA_AHCI', 'ahci'),
    o('ATA_PIIX', 'ata_piix'),
    o('BLK_DEV_SR', 'sr_mod'),
    o('BLK_DEV_NVME', 'nvme'),
    o('MMC_SDHCI_PCI', 'sdhci_pci'),
  ],
};

/** Warns of the common drivers of 64-bit PCs that a kernel lacks. */
export function checkDrivers(facts: KernelFacts): KernelFinding[] {
  return Object.entries(COMMON_DRIVERS).flatMap(([kind, drivers]): KernelFinding[] => {
    const absent = drivers.filter((driver) => has(driver, facts) === false);
    const missing = absent.map(({ option }) => `CONFIG_${option}`);
    const text = `PCs that need ${absent.map(({ module }) => module).join(', ')} cannot use that hardware (missing: ${missing.join(', ')})`;
    return absent.length === 0 ? [] : [{ level: 'warning', feature: `${kind} drivers`, missing, text }];
  });
}

/** Checks a kernel against {@link NEEDS}. If neither its configuration nor its modules are known, it gets a warning. */
export function checkKernel(facts: KernelFacts): KernelFinding[] {
  const findings = facts.config || facts.modules ? NEEDS.flatMap((need) => checkNeed(need, facts)) : [unknownKernel()];
  return [...findings, ...checkSignature(facts.signed)];
}

function checkNeed(need: Need, facts: KernelFacts): KernelFinding[] {
  const missing = need.all.filter((one) => has(one, facts) === false);
  const ways = need.ways?.map((way) => way.filter((one) => has(one, facts) === false));
  const closest = ways?.toSorted((a, b) => a.length - b.length)[0] ?? [];
  const names = [...missing, ...closest].map((one) => `CONFIG_${one.option}`);
  if (names.length === 0) return [];
  const configured = [...missing, ...closest].flatMap(({ option, module }) =>
    module !== undefined && facts.config?.get(option) === 'm' ? [module] : [],
  );
  const cause = configured.length === 0 ? '' : `; configured as modules, but not found: ${configured.join(', ')}`;
  const text = `${need.without} (missing: ${names.join(', ')})${cause}`;
  return [{ level: need.essential ? 'error' : 'warning', feature: need.feature, missing: names, text }];
}

/**
 * Whether the kernel has the option, or undefined if that is unknown. An option that is set to `m` needs its module.
 * One that has no module in the table is needed before any module can be loaded, so it must be built in.
 */
function has(one: Option, facts: KernelFacts): boolean | undefined {
  const value = facts.config?.get(one.option);
  const present = one.module === undefined ? undefined : facts.modules?.has(one.module);
  if (facts.config === undefined) return present;
  if (value === 'm') return present ?? one.module !== undefined;
  return value !== undefined && value !== 'n';
}

function unknownKernel(): KernelFinding {
  return {
    level: 'warning',
    feature: 'configuration',
    missing: [],
    text: 'unknown: the kernel carries no configuration (CONFIG_IKCONFIG) and no modules came with it',
  };
}

/** The feature name of the finding that matters only on PCs with Secure Boot enabled. */
export const SECURE_BOOT = 'Secure Boot';

function checkSignature(signed: boolean): KernelFinding[] {
  if (signed) return [];
  const text = 'it carries no signature: a PC with Secure Boot on does not start it';
  return [{ level: 'warning', feature: SECURE_BOOT, missing: [], text }];
}

/** Warns if `criu`, the newest version that the nodes carry, is too old for their kernel. */
export function checkCriu(release: string, criu: string): KernelFinding[] {
  const need = unmetCriuNeed(criu, release);
  if (need === undefined) return [];
  const text = `jobs cannot migrate to or from these nodes: ${need}, and the image has CRIU ${criu}`;
  return [{ level: 'warning', feature: 'moving jobs', missing: [], text }];
}
