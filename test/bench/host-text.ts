// Describes the machine that a benchmark runs on.
import { cpus, loadavg } from 'node:os';

export function hostText(machines = 'QEMU with TCG'): string {
  return `${cpus().length} × ${cpus()[0]?.model}, load ${loadavg()[0]?.toFixed(1)}, ${machines}`;
}
