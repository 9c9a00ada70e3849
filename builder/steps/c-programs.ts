// Lists the C programs, each of which lies in the feature that it serves, and says what they are compiled from.
import { globSync } from 'node:fs';
import { requestKeyOf, RUN_OPTIONS, type RunOption } from '#runtime/cli/run-options.ts';
import { C_CONSTANTS } from '#runtime/model/c-constants.ts';
import { hashFolder } from '../cache/hash-files.ts';

/** The sources of a program are in FEATURE/native/NAME. A name that ends in .so is a shared library. */
const FEATURE_OF = {
  calibrate: 'node-runtime/balance',
  capture: 'node-runtime/capture',
  'criu-probe': 'node-runtime/criu',
  'dump-pipes.so': 'node-runtime/criu',
  freeze: 'node-runtime/host',
  guard: 'node-runtime/host',
  homefs: 'node-runtime/home-services',
  'lab-agent': 'builder/lab',
  'lab-criu.so': 'builder/lab',
  'lab-tunnel': 'builder/lab',
  'log-gate': 'node-runtime/submissions',
  mfs: 'node-runtime/mfs',
  plumpos: 'node-runtime/home',
  relay: 'node-runtime/job',
  'restore-tty.so': 'node-runtime/criu',
  shim: 'node-runtime/host',
  'stress-load': 'node-runtime/commands/stress',
} as const;

export type CProgram = keyof typeof FEATURE_OF;
export const C_PROGRAMS = Object.keys(FEATURE_OF) as readonly CProgram[];
/** Only the native lab uses these, and brings them along. */
const NATIVE_LAB_PROGRAMS: readonly CProgram[] = ['lab-criu.so', 'lab-tunnel'];
/** The programs of a node. */
export const IMAGE_PROGRAMS = C_PROGRAMS.filter((name) => !NATIVE_LAB_PROGRAMS.includes(name));

/** The code that all programs share. Its directory `tracing` is only for the TRACERS. */
const SHARED = 'node-runtime/native';
export const TRACERS: readonly CProgram[] = ['capture', 'dump-pipes.so', 'freeze', 'guard', 'restore-tty.so'];

/** The include path and the shared constants, for a compiler that runs in the checkout's root. */
export const PREPROCESSOR_FLAGS: readonly string[] = [
  '-Inode-runtime',
  ...Object.entries(C_CONSTANTS).map(([name, value]) => `-D${name}=${JSON.stringify(value)}`),
  `-DRUN_OPTIONS(ROW)=${Object.entries<RunOption>(RUN_OPTIONS).map(optionRow).join('')}`,
];

/** A row of the table in home/native/plumpos/options.c. */
function optionRow([name, { reader = 'NULL', takes }]: [string, RunOption]): string {
  const texts = [name, requestKeyOf(name), takes].map((text) => (text === undefined ? 'NULL' : JSON.stringify(text)));
  return `ROW(${name.toUpperCase().replaceAll('-', '_')},${texts.join(',')},${reader})`;
}

export function isLibrary(name: CProgram): boolean {
  return name.endsWith('.so');
}

/** The program's C files, relative to the checkout `root`. */
export function sourcesOf(root: string, name: CProgram): string[] {
  const shared = [...(isLibrary(name) ? [] : [SHARED]), ...(TRACERS.includes(name) ? [`${SHARED}/tracing`] : [])];
  const patterns = [`${FEATURE_OF[name]}/native/${name}`, ...shared].map((directory) => `${directory}/*.c`);
  return globSync(patterns, { cwd: root }).toSorted();
}

/** What a cache key needs to notice any change of the programs. */
export async function cInputs(root: string): Promise<readonly string[]> {
  const directories = [SHARED, ...C_PROGRAMS.map((name) => `${FEATURE_OF[name]}/native/${name}`)];
  return [await hashFolder(root, `{${directories.join(',')}}/**/*.{c,h}`), ...PREPROCESSOR_FLAGS];
}
