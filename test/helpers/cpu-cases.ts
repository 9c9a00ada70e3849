// The programs for the tests of unlike CPUs, and how a lab's user runs them.
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { compileC } from './compile-c.ts';
import type { LabUnderTest } from './lab.ts';

const cwd = path.resolve(import.meta.dirname, '../fixtures/cpus');

export async function compileCpuCases(directory: string): Promise<void> {
  mkdirSync(directory, { recursive: true });
  await Promise.all([
    ...['cpu-case', 'traces'].map((name) => compileC(`${directory}/${name}`, [`${name}.c`], { cwd })),
    ...['tls', 'lzcnt'].map((name) =>
      compileC(`${directory}/${name}.so`, [`${name}.c`], { cwd, isLibrary: true, flags: ['-mtls-dialect=gnu2'] }),
    ),
  ]);
  copyFileSync(`${cwd}/cases.sh`, `${directory}/cases.sh`);
}

/** Puts the programs into alice's home directory on the head. */
export async function installCpuCases(lab: LabUnderTest): Promise<void> {
  const directory = lab.file('cpu-cases');
  await compileCpuCases(directory);
  for (const name of readdirSync(directory)) await lab.ok('copy', `${directory}/${name}`, `head:/home/alice/${name}`);
  await lab.on('head', 'chmod', '755', '/home/alice/cpu-case', '/home/alice/traces');
}

/** Runs a script with the functions of cases.sh as alice, and returns the lines that it prints. */
export async function runCases(lab: LabUnderTest, script: string): Promise<string[]> {
  const { stdout, stderr } = await lab.as(
    'head',
    'alice',
    `bash -c '. ./cases.sh\n${script.replaceAll("'", `'\\''`)}'`,
  );
  return `${stdout}${stderr}`.trim().split('\n');
}
