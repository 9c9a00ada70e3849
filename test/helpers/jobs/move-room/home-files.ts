// Home's files in a MoveRoom. Each job writes consecutive numbers to its own file, and may hold a lock on it.
import type { GuestRef } from '#runtime/common/model/job/guest.ts';
import type { MemoryHost } from './memory-host.ts';
import { RememberedMembers } from './remembered-members.ts';

export class HomeFiles {
  /** The numbers that each job has written, in order. */
  readonly #written = new Map<string, number[]>();
  /** The violations of the exactly-once guarantee. */
  readonly violations: string[] = [];
  /** Stands in for the file in which home's agent saves the known members. */
  readonly memory = new RememberedMembers();
  /** A program may start again, as with `--retries`. */
  mayRestart = false;
  readonly #begun = new Set<string>();
  /** The copies that hold the lock of their job, as `id member generation`. */
  readonly #lockedBy = new Set<string>();
  readonly #hasEnded: (id: string) => boolean;

  /** @param hasEnded whether the job's deputy has been told that the job ended */
  constructor(hasEnded: (id: string) => boolean) {
    this.#hasEnded = hasEnded;
  }

  written(id: string): readonly number[] {
    return this.#written.get(id) ?? [];
  }

  /** Records that a program starts from its beginning. */
  begin(id: string): void {
    if (this.#begun.has(id) && !this.mayRestart) this.violations.push('started twice');
    this.#begun.add(id);
    this.rewind(id, 0);
  }

  /** Records that a program continues from an earlier number. Its older copy must not write any more. */
  rewind(id: string, value: number): void {
    this.#written.set(id, value === 0 ? [] : [value]);
  }

  /** A program that runs twice, or continues from an old image, writes a number out of sequence. */
  write(id: string, value: number): void {
    const file = this.#written.get(id) ?? [];
    if (this.#hasEnded(id)) this.violations.push('written after its end was reported');
    const last = file.at(-1) ?? 0;
    if (value !== last + 1) this.violations.push(`${value} was written after ${last}`);
    file.push(value);
    this.#written.set(id, file);
  }

  isFree({ id }: GuestRef): boolean {
    return ![...this.#lockedBy].some((holder) => holder.startsWith(`${id} `));
  }

  lock(member: string, ref: GuestRef): void {
    this.#lockedBy.add(`${ref.id} ${member} ${ref.generation}`);
  }

  unlock(member: string, ref: GuestRef): void {
    this.#lockedBy.delete(`${ref.id} ${member} ${ref.generation}`);
  }

  /** Fences a member, which frees its locks. A job that stays has a local lock, which it keeps. */
  expire(host: MemoryHost | undefined, jobs?: readonly string[]): void {
    const guests = [...(host?.guests.values() ?? [])];
    for (const holder of this.#lockedBy) {
      const [id = '', member] = holder.split(' ');
      const local = guests.some(({ ref, spec }) => ref.id === id && spec !== undefined && spec.files === undefined);
      if (member === host?.overlay && !local && (jobs?.includes(id) ?? true)) this.#lockedBy.delete(holder);
    }
  }

  reboot(): void {
    this.#lockedBy.clear();
  }

  /** The lock holders, as `member generation`. */
  lockedBy(): readonly string[] {
    return [...this.#lockedBy].map((holder) => holder.replace(/^\S+ /, ''));
  }
}
