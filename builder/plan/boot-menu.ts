// The boot menu from which the configuration of every boot loader is rendered.
import type { Arch } from './arch.ts';
import { type CpuLevel, cpuLevelArgument } from './cpu-level.ts';

/** One way to start one kernel. */
export interface MenuItem {
  /** What users type at the prompt. */
  readonly name: string;
  /** The kernel's name, which is its directory on the medium. */
  readonly kernel: string;
  readonly title: string;
  /** A shorter text for the prompt's list. */
  readonly purpose: string;
  /** All of its kernel arguments, and those among them that the usual way lacks. */
  readonly args: string;
  readonly ownArgs: string;
}

/** The menu from which the configuration of every boot loader is rendered. */
export interface BootMenu {
  readonly version: string;
  readonly image: string;
  readonly items: readonly MenuItem[];
  /** The name of the default entry. */
  readonly first: string;
  /** The kernel arguments of the usual entries. */
  readonly args: string;
  readonly timeoutSeconds: number;
  /** Whether there are several kernels. iPXE shows its menu unasked only then. */
  readonly choice: boolean;
  /** Whether the image has add-ons. */
  readonly addons: boolean;
  /** Whether this is the 64-bit image, whose menus direct a 32-bit PC to the other one. */
  readonly is64Bit: boolean;
}

/**
 * The default kernel arguments. Without the first, Node.js waits for entropy. tracefs is disabled because its thousands
 * of files pin about 10 MB of RAM. A panic stays on the screen for two minutes. `quiet` would have the same log level,
 * but silences the boot loader too.
 */
const KERNEL_ARGS =
  'random.trust_cpu=on hid.ignore_special_drivers=1 initcall_blacklist=tracer_init_tracefs panic=120 loglevel=4';

/** Some PCs hang or take minutes to boot with this, so it is no default. The last console becomes /dev/console. */
export const SERIAL_CONSOLE = 'console=ttyS0,115200 console=tty0';

const VERBOSE = 'loglevel=7 panic=0 plumpos.debug';
/** Each of these has kept some PCs from booting. A node without them is slower, or uses more power. */
const FAILSAFE = `${VERBOSE} nomodeset edd=off noapic pci=nomsi,noaer iommu=soft intel_iommu=off dis_ucode_ldr idle=halt plumpos.nowatchdog`;

/** The further ways to start each kernel, by the suffix of their names. */
const VARIANTS = {
  verbose: { text: "with the kernel's messages", ownArgs: VERBOSE },
  failsafe: { text: 'in failsafe mode', ownArgs: FAILSAFE },
  serial: { text: 'with a serial console', ownArgs: SERIAL_CONSOLE },
} as const;

/** Returns the kernel's name for the name of one of its menu entries. */
export function kernelOfItem(name: string): string {
  return name.replace(new RegExp(`-(${Object.keys(VARIANTS).join('|')})$`), '');
}

/** Returns the menu of an image. The first kernel is the default. */
export function makeBootMenu(image: {
  readonly version: string;
  readonly id: string;
  readonly kernels: readonly { readonly name: string; readonly release: string }[];
  readonly addons: boolean;
  readonly cpuLevel?: CpuLevel | undefined;
  readonly arch?: Arch;
  /** The arguments of `build --append`. */
  readonly append?: string | undefined;
}): BootMenu {
  const cpuLevel = image.cpuLevel && cpuLevelArgument(image.cpuLevel);
  const argsWith = (own: string) => [KERNEL_ARGS, own, cpuLevel, image.append?.trim()].filter(Boolean).join(' ');
  const entries = image.kernels.map(({ name, release }) => {
    const title = `PlumpOS node, Linux ${release} (${name})`;
    return { name, kernel: name, title, purpose: `Linux ${release}`, args: argsWith(''), ownArgs: '' };
  });
  const variants = Object.entries(VARIANTS).flatMap(([suffix, { text, ownArgs }]) =>
    entries.map(({ kernel }) => {
      const texts = { title: `PlumpOS node (${kernel}) ${text}`, purpose: text };
      return { name: `${kernel}-${suffix}`, kernel, ...texts, args: argsWith(ownArgs), ownArgs };
    }),
  );
  return {
    version: image.version,
    image: image.id,
    items: [...entries, ...variants.filter(({ name }) => !entries.some(({ kernel }) => kernel === name))],
    first: entries[0]?.name ?? '',
    args: argsWith(''),
    timeoutSeconds: entries.length > 1 ? 5 : 2,
    choice: entries.length > 1,
    addons: image.addons,
    is64Bit: image.arch !== 'i586',
  };
}
