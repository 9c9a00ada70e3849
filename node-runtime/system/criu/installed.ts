// Finds the CRIU binaries of this member.
import { existsSync, statSync } from 'node:fs';
import { PROGRAM_TREE } from '../linux/process/program-tree.ts';
import type { RunCommand } from '../linux/process/run-command.ts';
import { NEWER_CRIU_DIRECTORY } from '../../common/model/criu-versions.ts';

/** A CRIU binary that runs on this machine. */
export interface InstalledCriu {
  readonly program: string;
  readonly version: string;
  /** The file size, which tells two builds of one version apart. */
  readonly bytes: number;
}

/** This file exists only with CONFIG_CHECKPOINT_RESTORE, without which CRIU cannot work. */
const KERNEL_SUPPORT = '/proc/sys/kernel/ns_last_pid';
const NEWER = `${PROGRAM_TREE}/${NEWER_CRIU_DIRECTORY}/criu`;
const PROGRAMS = { node: ['/usr/sbin/criu', NEWER], head: [`${PROGRAM_TREE}/bin/criu`, NEWER] } as const;
const VERSION_TIMEOUT_MS = 120_000;

/** Returns the binaries in order of preference. The one that every member has comes first. */
export async function findInstalledCriu(run: RunCommand, kind: 'node' | 'head'): Promise<InstalledCriu[]> {
  if (!existsSync(KERNEL_SUPPORT)) return [];
  const programs = PROGRAMS[kind].filter((file) => existsSync(file));
  const found = programs.map(async (program) => {
    const output = await run(program, ['--version'], { timeoutMs: VERSION_TIMEOUT_MS }).catch(() => '');
    const version = /^Version:\s*([\w.-]+)/m.exec(output)?.[1];
    return version === undefined ? [] : [{ program, version, bytes: statSync(program).size }];
  });
  return (await Promise.all(found)).flat();
}
