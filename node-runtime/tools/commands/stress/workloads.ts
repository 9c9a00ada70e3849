// The workloads of `plumpos stress`. tools/commands/stress/native/stress-load implements them.
import type { StressPlan } from './plan.ts';

export interface Workload {
  /** Its name in tools/commands/stress/native/stress-load. */
  readonly name: string;
  readonly title: string;
  /** What it counts, in the plural. */
  readonly unit: string;
  /** What a job does and verifies. */
  readonly description: string;
  /** The directories that a job creates and removes. `name` is unique to the job. */
  directories?(plan: StressPlan, name: string, seed: number): readonly string[];
  args?(plan: StressPlan): readonly string[];
  /** Whether the proof that a job has printed for a round is valid. */
  isProven?(proof: readonly string[], seed: number, round: number): boolean;
}

export const MEMORY_WORKLOAD: Workload = {
  name: 'memory',
  title: 'Memory growth',
  unit: 'blocks',
  description: 'Grows and shrinks in blocks of 256 kB, and verifies every byte.',
  args: ({ memoryMB }) => [`${memoryMB}`],
};

const WORKLOADS: readonly Workload[] = [
  {
    name: 'keys',
    title: 'Key generation',
    unit: 'prime tests',
    description: 'Generates 2048-bit RSA keys. Home verifies a signature of each one.',
    isProven: isSigned,
  },
  MEMORY_WORKLOAD,
  {
    name: 'forks',
    title: 'Fork storms',
    unit: 'processes',
    description: 'Forks trees of processes, and verifies their memory, pipes and exit statuses.',
  },
  {
    name: 'calls',
    title: 'System calls',
    unit: 'checks',
    description: 'Verifies sockets, signals, locks and files. Home serves the files, so less than 1 is usual.',
    directories: (_, name) => [`/tmp/${name}`],
  },
  {
    name: 'files',
    title: 'File copies',
    unit: 'kB',
    description: 'Copies a file through /mfs to two nodes and back, so the network is the limit.',
    directories: (plan, name, seed) => {
      const nodes = nodesOf(plan);
      const scratch = (i: number) => `/mfs/${nodes[(seed + i) % nodes.length]?.number}/scratch/${name}-${i}`;
      return [`/tmp/${name}`, scratch(1), scratch(2)];
    },
  },
];

function nodesOf({ members }: StressPlan): StressPlan['members'] {
  return members.filter(({ kind }) => kind === 'node');
}

/** Only nodes have a scratch directory, and the test does not write into what the owner of a head shares. */
export function workloadsFor(plan: StressPlan): { workloads: readonly Workload[]; notes: readonly string[] } {
  if (nodesOf(plan).length > 0) return { workloads: WORKLOADS, notes: [] };
  const notes = ['No files were copied through /mfs, because only nodes have a scratch directory and none took part.'];
  return { workloads: WORKLOADS.filter(({ name }) => name !== 'files'), notes };
}

/** Verifies an RSA signature of the seed and the round, with the public exponent 2 ** 16 + 1. */
function isSigned(proof: readonly string[], seed: number, round: number): boolean {
  if (!/^[89a-f][\da-f]{511} [\da-f]{512}$/.test(proof.join(' '))) return false;
  const [modulus = 1n, signature = 0n] = proof.map((hex) => BigInt(`0x${hex}`));
  let power = signature;
  for (let i = 0; i < 16; i++) power = (power * power) % modulus;
  return (power * signature) % modulus === (BigInt(seed) << 32n) + BigInt(round);
}
