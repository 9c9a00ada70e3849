// Adapts a guest to an unlike CPU: the source scans and patches it, and the target writes its vector registers.
import { readdirSync, readFileSync } from 'node:fs';
import { type ThreadState, threadStateIn } from '../criu/wire/thread-state.ts';
import type { ShimRecord } from '../linux/shim.ts';
import { readTask } from '../linux/task-facts.ts';
import { CPU_FEATURES } from '../model/cpu-flags.ts';
import { CODE_TRAITS, type Finding, findingText, flagOfGlibcFeature, GLIBC_FEATURES } from '../model/cpu-rules.ts';
import type { Adaptation } from '../model/guest.ts';
import { displayable } from './displayable.ts';
import { runGuard } from './guard.ts';
import type { Guest } from './guest.ts';

/** The CPUID leaves in the order of glibc's <bits/platform/x86.h>. */
const GLIBC_LEAVES = ['1.0', '7.0', '80000001.0', 'd.1', '80000007.0', '80000008.0', '7.1'];
const REGISTERS = ['eax', 'ebx', 'ecx', 'edx'];
/** The job runs for 20 ms between two attempts to find a safe point. */
const ATTEMPTS = 30;
/** A signal frame has an XSAVE area, without AMX unless the program has asked for it, and less than this in addition. */
const FRAME = { maxAreaBytes: 2816, otherBytes: 1024 } as const;

/** Returns each trait of the guest's code once. The guest keeps running. */
export async function scanGuest(guest: Guest): Promise<Finding[]> {
  const findings = (await runGuard(guest, ['scan'], [])).split('\n').flatMap(parseFinding);
  return findings.filter(({ trait }, index) => findings.findIndex((other) => other.trait === trait) === index);
}

function parseFinding(line: string): Finding[] {
  const trait = CODE_TRAITS.find((name) => line.startsWith(`${name} `));
  return trait === undefined ? [] : [{ trait, file: displayable(line.slice(trait.length + 1)) }];
}

/**
 * Leaves all tasks stopped, and returns the reason if they could not be adapted.
 * @param mayRun false if the guest has mapped code that must not run on this CPU
 */
export async function adaptGuest(guest: Guest, to: Adaptation, mayRun: boolean): Promise<string | undefined> {
  const answer = await runGuard(guest, ['adapt'], adaptRecords(to, mayRun));
  const [, outcome, text = ''] = /^(\w+) ?(.*)/.exec(answer) ?? [];
  if (outcome === 'adapted') return undefined;
  const [finding] = outcome === 'forbidden' ? parseFinding(text) : [];
  return finding === undefined ? displayable(text) : findingText(finding);
}

export function adaptRecords(to: Adaptation, mayRun: boolean): ShimRecord[] {
  return [
    ['mask', String(to.xsave.mask)],
    ['bytes', String(to.xsave.bytes)],
    ['xsavec', to.hasXsavec ? '1' : '0'],
    ['attempts', String(mayRun ? ATTEMPTS : 1)],
    ...to.forbidden.map((trait) => ['forbid', trait] as const),
    ...missingRecords(to.missing),
  ];
}

/** glibc is left alone unless it may use one of the missing features. */
function missingRecords(missing: readonly string[]): ShimRecord[] {
  if (!GLIBC_FEATURES.some((name) => name !== 'XSAVEC' && missing.includes(flagOfGlibcFeature(name)))) return [];
  return CPU_FEATURES.filter(({ name }) => missing.includes(name)).map(({ register, bit }) => {
    const [leaf, word] = [GLIBC_LEAVES.indexOf(register.slice(0, -4)), REGISTERS.indexOf(register.slice(-3))];
    return ['missing', `${leaf} ${word} ${bit}`];
  });
}

/** Checks the dumped threads' alternate signal stacks against the signal frames of the target. */
export function smallSignalStack(guest: Guest, to: Adaptation): string | undefined {
  const needed = Math.min(to.xsave.bytes, FRAME.maxAreaBytes) + FRAME.otherBytes;
  const isSmall = ({ signalStackBytes }: ThreadState) => signalStackBytes > 0 && signalStackBytes < needed;
  return [...threadStates(guest).values()].some(isSmall) ? 'its alternate signal stack is too small' : undefined;
}

/** Writes the registers beyond SSE from the images into the restored, stopped threads. */
export async function writeVectorRegisters(guest: Guest): Promise<void> {
  const states = threadStates(guest);
  if ([...states.values()].every(({ vectorSets }) => vectorSets.length === 0)) return;
  const records = guest.cgroup.threads().flatMap((thread): ShimRecord[] => {
    const sets = states.get(readTask(thread)?.pid ?? 0)?.vectorSets ?? [];
    const values = sets.map(({ set, bytes }) => [String(set), bytes.toString('hex')] as const);
    return values.length === 0 ? [] : [['thread', String(thread)], ...values];
  });
  await runGuard(guest, ['registers'], [['registers', ''], ...records]);
}

/** By thread ID inside the job. */
function threadStates({ paths }: Guest): Map<number, ThreadState> {
  const ids = readdirSync(paths.images).flatMap((name) => /^core-(\d+)\.img$/.exec(name)?.[1] ?? []);
  return new Map(ids.map((id) => [Number(id), threadStateIn(readFileSync(`${paths.images}/core-${id}.img`))]));
}
