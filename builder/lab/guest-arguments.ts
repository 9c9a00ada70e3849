import { readFileSync } from 'node:fs';

/** What the kernel of this machine says of it. */
export interface HostClock {
  /** Text of /proc/cpuinfo. */
  readonly cpuinfo: string;
  /** Names of the clock sources that it trusts. */
  readonly sources: string;
}

/**
 * Kernel arguments for a virtual PC whose kernel QEMU starts itself.
 *
 * An emulated PC has the cycle counter of this machine, and would measure its rate against emulated clocks: on a busy machine that came
 * out wrong by a factor of four, and with it every second there. So it is told the rate, or, where that is not known, not to use the
 * counter: the HPET is right, too, but each look at it is a system call and a trip through QEMU.
 *
 * QEMU translates code anew for each address that it lies at: a small program starts three times as fast where libraries do not get
 * random ones.
 */
export function guestArguments(accel: 'tcg' | 'kvm', host: HostClock = hostClock()): string {
  if (accel === 'kvm') return 'tsc=unstable';
  const kHz = cycleKHz(host);
  return `${kHz === undefined ? 'tsc=unstable' : `tsc=reliable tsc_early_khz=${kHz}`} norandmaps`;
}

/** On x86 BogoMIPS are twice the counter's MHz (Linux, arch/x86/kernel/tsc.c); nothing else tells an ordinary user. */
function cycleKHz({ cpuinfo, sources }: HostClock): number | undefined {
  const isSteady = /\bconstant_tsc\b/.test(cpuinfo) && /\bnonstop_tsc\b/.test(cpuinfo);
  const bogoMips = Number(/^bogomips\s*: ([\d.]+)$/m.exec(cpuinfo)?.[1]);
  return isSteady && sources.split(/\s+/).includes('tsc') && bogoMips > 0 ? Math.round(bogoMips * 500) : undefined;
}

function hostClock(): HostClock {
  try {
    return {
      cpuinfo: readFileSync('/proc/cpuinfo', 'utf8'),
      sources: readFileSync('/sys/devices/system/clocksource/clocksource0/available_clocksource', 'utf8'),
    };
  } catch {
    return { cpuinfo: '', sources: '' };
  }
}
