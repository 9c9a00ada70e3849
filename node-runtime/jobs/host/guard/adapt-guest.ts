// Adapts a guest to an unlike CPU: the source scans and patches it, and the target writes its vector registers.
import { readFileSync } from 'node:fs';
import { coreImages } from '../../../system/criu/core-images.ts';
import { type ThreadState, threadStateIn } from '../../../system/criu/wire/thread-state.ts';
import type { ShimRecord } from '../../../system/linux/process/shim.ts';
import { readTask } from '../../../system/linux/process/task-facts.ts';
import { CODE_TRAITS, type Finding, findingText } from '../../../common/model/cpu/cpu-rules.ts';
import type { Adaptation } from '../../../common/model/job/guest.ts';
import { adaptRecords } from '../core/guard-request.ts';
import { displayable } from '../tasks/displayable.ts';
import { runGuard } from './guard.ts';
import type { Guest } from '../guest.ts';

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

/** Leaves all tasks stopped, and returns the reason if they could not be adapted. */
export async function adaptGuest(guest: Guest, to: Adaptation): Promise<string | undefined> {
  const answer = await runGuard(guest, ['adapt'], adaptRecords(to));
  const [, outcome, text = ''] = /^(\w+) ?(.*)/.exec(answer) ?? [];
  if (outcome === 'adapted') return undefined;
  const [finding] = outcome === 'forbidden' ? parseFinding(text) : [];
  return finding === undefined ? displayable(text) : findingText(finding);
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
  return new Map([...coreImages(paths.images)].map(([id, file]) => [id, threadStateIn(readFileSync(file))]));
}
