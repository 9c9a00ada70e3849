// Builds the entry of a member whose protocol is another one, so that only its announcements can be read.
import { UNKNOWN_CPU } from '../../../common/model/cpu/cpu-compatibility.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';
import type { Hint } from './peer-sync.ts';

const UNKNOWN = {
  ...UNKNOWN_CPU,
  endpoints: [],
  macs: [],
  cpus: 0,
  memoryMB: 0,
  booted: 0,
  incarnation: 0,
  version: 0,
  number: 0,
  name: '',
  kernel: '',
  criu: '',
  role: '',
  mapped: false,
  abi: 'amd64',
} as const;

/** Returns undefined if the member is neither known nor announced. */
export function foreignEntry(
  known: MemberEntry | undefined,
  hint: Hint | undefined,
  protocol: number,
  image: string,
): MemberEntry | undefined {
  if (known !== undefined) return { ...known, ...hint, protocol, image, release: undefined };
  // Every release gives a head this image.
  return hint && { ...UNKNOWN, ...hint, protocol, image, kind: image === 'head' ? 'head' : 'node' };
}

/** Members behind different NATs may have the same address, so the name must match too. */
export function isSameMachine(a: MemberEntry, b: MemberEntry): boolean {
  return a.name === b.name && a.endpoints.some(({ address }) => b.endpoints.some((other) => other.address === address));
}
