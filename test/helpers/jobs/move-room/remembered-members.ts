// An in-memory replacement for the file in which a home's agent saves the known members.
import type { MemberMemory, SeenMember } from '#runtime/jobs/home/core/hosts/host-liveness.ts';

export class RememberedMembers implements MemberMemory {
  writes = 0;
  #members: ReadonlyMap<string, SeenMember> = new Map();

  load(): ReadonlyMap<string, SeenMember> {
    return this.#members;
  }

  save(members: ReadonlyMap<string, SeenMember>): void {
    this.writes++;
    this.#members = new Map(members);
  }
}
