// Connects MigrationSupport to this machine: its CRIU binaries, the probe program and the state directory.
import os from 'node:os';
import path from 'node:path';
import { type Abi } from '../../common/model/cpu/architecture.ts';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { loadJobModules } from '../../jobs/job/linux/job-modules.ts';
import { CRIU_PROBE } from '../../system/linux/process/native-program.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { replaceFile } from '../../system/linux/files/replace-file.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';
import { PATHS } from '../../common/model/paths.ts';
import { findInstalledCriu, type InstalledCriu } from '../../system/criu/installed.ts';
import { fillKernelCache } from '../../system/criu/kernel-cache.ts';
import { MigrationSupport } from '../../system/criu/migration-support.ts';
import { probeCriu } from '../../system/criu/probe.ts';

/** What the agent supplies. */
export interface MigrationSupportOptions {
  readonly kind: 'node' | 'head';
  readonly abi: Abi;
  readonly cpuFlags: readonly string[];
  readonly stateDirectory: string;
  readonly clock: Clock;
  readonly log: Log;
}

/** Finds the CRIU binaries and reads the stored result. No test runs before {@link MigrationSupport.start}. */
export async function openMigrationSupport(options: MigrationSupportOptions): Promise<MigrationSupport> {
  const { kind, abi, cpuFlags, stateDirectory, clock, log } = options;
  const file = path.join(stateDirectory, 'criu-tested.json');
  const write = (fingerprint: string) => {
    try {
      replaceFile(file, fingerprint, 0o600);
    } catch (error) {
      log.warn('the result of the CRIU test could not be stored', { error: messageOf(error) });
    }
  };
  const probe = async ({ program }: InstalledCriu) => {
    await loadJobModules(runCommand);
    const started = clock.now();
    const result = await probeCriu(program, { program: CRIU_PROBE, directory: path.join(PATHS.run, 'criu-probe') });
    log.info('tested CRIU', { program, ...result, ms: Math.round(clock.now() - started) });
    return result;
  };
  return new MigrationSupport({
    installed: abi === 'i386' ? [] : await findInstalledCriu(runCommand, kind),
    machine: { kernel: os.release(), build: os.version(), cpuFlags },
    store: { read: () => readText(file), write },
    warmUp: ({ program }) => fillKernelCache(runCommand, program),
    probe,
    abi,
    clock,
  });
}
