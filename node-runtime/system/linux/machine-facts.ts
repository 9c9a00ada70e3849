// Collects the facts about this machine that a member announces.
import { readdirSync, readFileSync } from 'node:fs';
import os from 'node:os';
import { type Abi } from '../../common/model/cpu/architecture.ts';
import type { CpuFacts } from '../../common/model/cpu/cpu-compatibility.ts';
import { readCpu } from './cpuid.ts';
import { runCommand, type RunCommand } from './process/run-command.ts';

export interface MachineFacts extends CpuFacts {
  readonly kernel: string;
  readonly abi: Abi;
  readonly cpus: number;
  readonly memoryMB: number;
  readonly secureBoot: boolean;
}

/** The agent reads these once, because they do not change while the machine runs. */
export async function machineFacts(run: RunCommand = runCommand): Promise<MachineFacts> {
  return {
    kernel: os.release(),
    abi: process.arch === 'ia32' ? 'i386' : 'amd64',
    ...(await readCpu(run)),
    cpus: os.availableParallelism(),
    memoryMB: Math.round(os.totalmem() / 2 ** 20),
    secureBoot: secureBoot(),
  };
}

/** The boot time in seconds since 1970, derived from the current wall clock. */
export function bootTime(wallMs: number): number {
  return Math.max(0, Math.round(wallMs / 1000 - os.uptime()));
}

/** The EFI variable SecureBoot has four bytes of attributes, followed by 1 if it is on. A BIOS machine lacks it. */
function secureBoot(): boolean {
  const directory = '/sys/firmware/efi/efivars';
  try {
    const name = readdirSync(directory).find((entry) => entry.startsWith('SecureBoot-'));
    return name !== undefined && readFileSync(`${directory}/${name}`)[4] === 1;
  } catch {
    return false;
  }
}
