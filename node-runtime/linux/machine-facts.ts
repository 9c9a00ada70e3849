import { readdirSync, readFileSync } from 'node:fs';
import os from 'node:os';
import type { CpuFacts } from '../model/cpu-compatibility.ts';
import { readCpu } from './cpuid.ts';
import { runCommand, type RunCommand } from './run-command.ts';

/** What a machine is, as members tell each other. */
export interface MachineFacts extends CpuFacts {
  readonly kernel: string;
  readonly cpus: number;
  readonly memoryMB: number;
  readonly secureBoot: boolean;
}

/** Looks once; nothing of it changes while the machine runs. */
export async function machineFacts(run: RunCommand = runCommand): Promise<MachineFacts> {
  return {
    kernel: os.release(),
    ...(await readCpu(run)),
    cpus: os.availableParallelism(),
    memoryMB: Math.round(os.totalmem() / 2 ** 20),
    secureBoot: secureBoot(),
  };
}

/** When it was booted, in seconds since 1970, by its wall clock as that goes now (ms). */
export function bootTime(wallMs: number): number {
  return Math.max(0, Math.round(wallMs / 1000 - os.uptime()));
}

/** The EFI variable SecureBoot: four bytes of attributes, then 1 where it is on. Absent on BIOS. */
function secureBoot(): boolean {
  const folder = '/sys/firmware/efi/efivars';
  try {
    const name = readdirSync(folder).find((one) => one.startsWith('SecureBoot-'));
    return name !== undefined && readFileSync(`${folder}/${name}`)[4] === 1;
  } catch {
    return false;
  }
}
