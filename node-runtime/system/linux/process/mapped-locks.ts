// Finds the locks that processes hold only through a mapping, which keeps its open file after the descriptor is closed.
import { readdir, readFile } from 'node:fs/promises';
import { setImmediate as yieldToOthers } from 'node:timers/promises';
import { inodeOf, type Mapping } from '../../../common/model/job/mapping.ts';
import { readDescriptors } from './task-facts.ts';
import { readMappings } from './mappings.ts';
import { readText } from '../files/read-text.ts';

export interface MappingProcess {
  readonly pid: number;
  readonly mappings: readonly Mapping[];
}

export interface MappedLock {
  /** The first process that maps the file, and its mapping. */
  readonly pid: number;
  readonly mapping: Mapping;
  /** As in /proc/locks, without its number. */
  readonly line: string;
  readonly isFlock: boolean;
  readonly isWrite: boolean;
  readonly start: number;
  /** The last byte, or -1 for the end of the file. */
  readonly end: number;
  /** The file has other mappings, and Linux does not tell which of them holds it. */
  readonly isUncertain: boolean;
}

/** The PID is that of the process that has taken the lock, and -1 for an OFD lock. */
const LOCK_LINE = /^\d+: ((FLOCK|OFDLCK) +\w+ +(\w+) (-?\d+) (\w+:\w+):(\d+) (\d+) (\d+|EOF))$/gm;

/** Reading /proc/locks takes several milliseconds, so pass only the mappings that matter. It lists no lock of homefs. */
export async function findMappedLocks(processes: readonly MappingProcess[]): Promise<MappedLock[]> {
  const mapped = processes.flatMap(({ pid, mappings }) => mappings.map((mapping) => ({ pid, mapping })));
  if (mapped.length === 0) return [];
  const [pids, byInode] = [processes.map(({ pid }) => pid), Map.groupBy(mapped, ({ mapping }) => inodeOf(mapping))];
  const text = await readFile('/proc/locks', 'latin1').catch(() => '');
  const locks: MappedLock[] = [];
  for (const [, line = '', kind, mode, taker, device, inode = '', start, end] of text.matchAll(LOCK_LINE)) {
    const isOwn = pids.includes(Number(taker));
    // On an overlay, the two files can show different devices.
    const holder = byInode.get(inode)?.find(({ mapping }) => isOwn || mapping.file === `${device} ${inode}`);
    if (holder === undefined) continue;
    // Shared locks can have equal lines, and an open file explains only one. Descriptors at one offset may share it.
    const openFiles = new Set(pids.flatMap((pid) => offsetsOfDescriptorsWith(pid, line))).size;
    if (openFiles >= text.split(`: ${line}\n`).length - 1) continue;
    const outside = isOwn ? 'no' : await isHeldOutside(pids, Number(taker), line, holder.mapping);
    if (outside === 'yes') continue;
    const range = { start: Number(start), end: end === 'EOF' ? -1 : Number(end) };
    const isUncertain = outside === 'maybe' || openFiles > 0;
    locks.push({ ...holder, line, isFlock: kind === 'FLOCK', isWrite: mode === 'WRITE', ...range, isUncertain });
  }
  // An outsider that has released its lock during the search must not count as absent.
  const now = locks.length === 0 ? '' : await readFile('/proc/locks', 'latin1');
  const held = locks.filter(({ line }) => now.includes(`: ${line}\n`));
  return held.map((lock) => ({ ...lock, isUncertain: lock.isUncertain || hasOtherMapping(lock, held, mapped) }));
}

/** The parts of one mapping, and the copies that children inherit, put the file's first byte at the same address. */
function hasOtherMapping(
  lock: MappedLock,
  locks: readonly MappedLock[],
  mapped: readonly Pick<MappedLock, 'pid' | 'mapping'>[],
): boolean {
  const isOfFile = ({ mapping }: Pick<MappedLock, 'mapping'>) => mapping.file === lock.mapping.file;
  const baseOf = ({ start, offset }: Mapping) => start - offset;
  const hasSeveralLocks = locks.filter(isOfFile).length > 1;
  return mapped
    .filter(isOfFile)
    .some(({ pid, mapping }) => baseOf(mapping) !== baseOf(lock.mapping) || (hasSeveralLocks && pid !== lock.pid));
}

function offsetsOfDescriptorsWith(pid: number, line: string): string[] {
  const files = readDescriptors(pid).filter(({ target }) => target.startsWith('/'));
  const infos = files.map(({ fd }) => readText(`/proc/${pid}/fdinfo/${fd}`));
  return infos.filter((info) => info.includes(`: ${line}\n`)).map((info) => /^pos:\s*(\d+)/.exec(info)?.[1] ?? '');
}

async function isHeldOutside(
  own: readonly number[],
  taker: number,
  line: string,
  { file }: Mapping,
): Promise<'yes' | 'no' | 'maybe'> {
  const others = (await readdir('/proc')).map(Number).filter((pid) => pid > 0 && !own.includes(pid));
  if (others.includes(taker)) return 'yes';
  let isMapped = false;
  for (const pid of others) {
    await yieldToOthers();
    if (offsetsOfDescriptorsWith(pid, line).length > 0) return 'yes';
    isMapped ||= (await readMappings(pid, 'maps')).some((mapping) => mapping.file === file);
  }
  return isMapped ? 'maybe' : 'no';
}
