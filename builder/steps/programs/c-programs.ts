// Lists the C programs, each of which lies in the feature that it serves, and says what they are compiled from.
import { globSync } from 'node:fs';
import { requestKeyOf, RUN_OPTIONS, type RunOption } from '#runtime/common/cli/run-options.ts';
import { C_CONSTANTS } from '#runtime/common/model/c-constants.ts';
import { hashFolder } from '../../cache/hash-files.ts';

/** A program has all sources in and below its directory. A name that ends in .so is a shared library. */
const DIRECTORY_OF = {
  calibrate: 'node-runtime/policy/balance/native/calibrate',
  capture: 'node-runtime/policy/capture/native/capture',
  'criu-probe': 'node-runtime/system/criu/native/criu-probe',
  'dump-pipes.so': 'node-runtime/system/criu/native/dump-pipes.so',
  freeze: 'node-runtime/jobs/host/native/freeze',
  guard: 'node-runtime/jobs/host/native/guard',
  homefs: 'node-runtime/jobs/homefs',
  'lab-agent': 'builder/lab/native/lab-agent',
  'lab-criu.so': 'builder/lab/native/lab-criu.so',
  'lab-link': 'builder/lab/native/lab-link',
  'lab-tunnel': 'builder/lab/native/lab-tunnel',
  'log-gate': 'node-runtime/policy/submissions/native/log-gate',
  mfs: 'node-runtime/jobs/mfs/native/mfs',
  'mount-store': 'node-runtime/policy/submissions/native/mount-store',
  plumpos: 'node-runtime/jobs/home/native/plumpos',
  'pmix-server.so': 'node-runtime/tools/commands/slurm/native/pmix-server.so',
  relay: 'node-runtime/jobs/job/native/relay',
  'restore-tty.so': 'node-runtime/system/criu/native/restore-tty.so',
  shim: 'node-runtime/jobs/host/native/shim',
  srun: 'node-runtime/tools/commands/slurm/native/srun',
  'stress-load': 'node-runtime/tools/commands/stress/native/stress-load',
} as const;

export type CProgram = keyof typeof DIRECTORY_OF;
export const C_PROGRAMS = Object.keys(DIRECTORY_OF) as readonly CProgram[];
/** Only the native lab uses these, and brings them along. */
const NATIVE_LAB_PROGRAMS: readonly CProgram[] = ['lab-criu.so', 'lab-link', 'lab-tunnel'];
/** Only a head keeps Slurm jobs. Their hosts read these programs from there. */
export const HEAD_PROGRAMS: readonly CProgram[] = ['mount-store', 'pmix-server.so', 'srun'];
/** The programs of a node. */
export const IMAGE_PROGRAMS = C_PROGRAMS.filter((name) => ![...NATIVE_LAB_PROGRAMS, ...HEAD_PROGRAMS].includes(name));

/** The code that all programs share. Its directory `tracing` is only for the TRACERS, and `undo` for the UNDO_WRITERS. */
const SHARED = 'node-runtime/system/native';
export const TRACERS: readonly CProgram[] = ['capture', 'dump-pipes.so', 'freeze', 'guard', 'restore-tty.so'];
const UNDO_WRITERS: readonly CProgram[] = ['homefs', 'plumpos'];

/** The static libraries of Debian that programs are linked with, by package. A 32-bit program does without them. */
export const STATIC_LIBRARIES = {
  'libzstd-dev': 'usr/lib/x86_64-linux-gnu/libzstd.a',
  'libsodium-dev': 'usr/lib/x86_64-linux-gnu/libsodium.a',
} as const;

/** The packages of all libraries in the programs. xxHash is compiled from its header. */
export const LIBRARY_PACKAGES = [...Object.keys(STATIC_LIBRARIES), 'libxxhash-dev'];

/** The include path and the shared constants, for a compiler that runs in the checkout's root. */
export const PREPROCESSOR_FLAGS: readonly string[] = [
  '-Inode-runtime',
  '-Inode-runtime/system',
  ...Object.entries(C_CONSTANTS).map(([name, value]) => `-D${name}=${macroOf(value)}`),
  `-DRUN_OPTIONS(ROW)=${Object.entries<RunOption>(RUN_OPTIONS).map(optionRow).join('')}`,
];

function macroOf(value: unknown): string {
  return Array.isArray(value) ? value.map(macroOf).join(',') : JSON.stringify(value);
}

/** A row of the table in jobs/home/native/plumpos/command/options.c. */
function optionRow([name, { reader = 'NULL', takes }]: [string, RunOption]): string {
  const texts = [name, requestKeyOf(name), takes].map((text) => (text === undefined ? 'NULL' : JSON.stringify(text)));
  return `ROW(${name.toUpperCase().replaceAll('-', '_')},${texts.join(',')},${reader})`;
}

export function isLibrary(name: CProgram): boolean {
  return name.endsWith('.so');
}

/** The program's C files, relative to the checkout `root`. */
export function sourcesOf(root: string, name: CProgram): string[] {
  const shared = [
    ...(isLibrary(name) ? [] : [SHARED]),
    ...(TRACERS.includes(name) ? [`${SHARED}/tracing`] : []),
    ...(UNDO_WRITERS.includes(name) ? [`${SHARED}/undo`] : []),
  ];
  const patterns = [`${DIRECTORY_OF[name]}/**/*.c`, ...shared.map((directory) => `${directory}/*.c`)];
  return globSync(patterns, { cwd: root }).toSorted();
}

/** What a cache key needs to notice any change of the programs. */
export async function cInputs(root: string): Promise<readonly string[]> {
  const directories = [SHARED, ...Object.values(DIRECTORY_OF)];
  return [await hashFolder(root, `{${directories.join(',')}}/**/*.{c,h}`), ...PREPROCESSOR_FLAGS];
}
