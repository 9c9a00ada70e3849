// Decides how much memory the jobs on a member may take, and which guest is to blame when it runs short.
import { hostReserveMB } from '../../../common/model/member/memory-reserve.ts';

const MB = 2 ** 20;
/** The kernel lets a cgroup exceed memory.high by a few percent before it stops it, so the headroom grows with the RAM. */
const HEADROOM_SHARE = 1 / 32;
/** What CRIU and the transfer of the images need. */
const DUMP_BYTES = 16 * MB;

/** A member's memory. All sizes in this file are bytes. */
export interface MemberMemory {
  readonly total: number;
  /** MemAvailable, which includes the file cache. */
  readonly available: number;
  /** The part of `available` that the kernel never drops, because it is the agent's program on a node. */
  readonly protectedCache: number;
  /** The free swap space that is not itself in RAM. */
  readonly diskSwap: number;
}

/** What a cgroup occupies in RAM. */
export interface CgroupMemory {
  /** What the kernel cannot drop, including its own data for the tasks. */
  readonly used: number;
  readonly cache: number;
}

/** The memory that the jobs can really get. */
function usable({ available, protectedCache }: MemberMemory): number {
  return Math.max(0, available - protectedCache);
}

/** The usable memory that is kept for the agent and for the dump of a guest. */
function headroom({ total, protectedCache }: MemberMemory): number {
  const reserve = hostReserveMB(total / MB) * MB;
  return Math.max(reserve - protectedCache, Math.min(reserve, DUMP_BYTES), total * HEADROOM_SHARE);
}

/** How much the guests may grow during a shortage before one of them is blamed. */
export function tolerance(member: MemberMemory): number {
  return Math.max(MB, headroom(member) / 16);
}

/** How much the jobs may grow between two checks during a shortage. */
function step(member: MemberMemory): number {
  return 2 * tolerance(member);
}

export function isShort(member: MemberMemory): boolean {
  return usable(member) < headroom(member) + step(member);
}

/** Guests are held or limited well before this, so it means that the member's own programs need the memory. */
export function isExhausted(member: MemberMemory): boolean {
  return usable(member) < headroom(member) / 2;
}

/**
 * Returns the size of all jobs together at which the kernel should slow them down and wake the agent. It always leaves
 * some room, so that jobs which do not grow keep their speed and their cached files.
 */
export function alarmSize(member: MemberMemory, jobs: CgroupMemory): number {
  const least = Math.min(jobs.cache, usable(member) / 2) + step(member);
  return Math.floor(jobs.used + Math.max(usable(member) - headroom(member), least));
}

/** Returns the size that a guest which cannot leave is granted, however much others have taken. */
export function grantedSize(member: MemberMemory, guestSize: number): number {
  return guestSize + headroom(member) / 4;
}

/**
 * Returns the size at which the kernel should kill a guest that cannot leave. It may use a quarter of the headroom. There
 * is none while the member can swap to a disk.
 * @param least its granted size, or its previous limit if it has not grown since
 */
export function killSize(member: MemberMemory, guest: CgroupMemory, least: number): number | undefined {
  if (member.diskSwap > headroom(member)) return undefined;
  return Math.floor(Math.max(least, guest.used + Math.max(0, usable(member) - 0.75 * headroom(member))));
}

/** Finds the guests that grow during a shortage. A guest's size says nothing, because the largest may have come first. */
export class Growth<Guest> {
  /** The smallest size of each guest since the shortage began, or since it was last blamed. */
  #lowest = new Map<Guest, number>();

  /** Returns the guest that has grown most, once all together have grown too much. Guests that are left out are forgotten. */
  blame(member: MemberMemory, sizes: ReadonlyMap<Guest, number>): Guest | undefined {
    const grown = [...sizes].map(([guest, size]) => {
      const lowest = Math.min(size, this.#lowest.get(guest) ?? size);
      return { guest, lowest, by: size - lowest };
    });
    this.#lowest = new Map(grown.map(({ guest, lowest }) => [guest, lowest]));
    const [most] = grown.toSorted((a, b) => b.by - a.by);
    if (most === undefined || grown.reduce((sum, { by }) => sum + by, 0) < tolerance(member)) return undefined;
    this.#lowest.set(most.guest, most.lowest + most.by);
    return most.guest;
  }
}
