// Finds the processes outside a tree that share its pipes, its writable files or its mapped files.
import { setImmediate as yieldToOthers } from 'node:timers/promises';
import { readDescriptors } from '../../linux/task-facts.ts';
import { hasBothEnds } from '../core/descriptors.ts';
import { accessMode, type Descriptor, OPEN, type ProcessTree, writesThrough } from '../core/process.ts';
import type { Surroundings } from '../core/surroundings.ts';
import { isSameDescription } from './read-descriptors.ts';
import { readMappings } from './read-process.ts';
import { numbersIn } from './read-stat.ts';

const PROCESSES_PER_TURN = 50;

/** Reads the descriptors of every process, but only if the tree has something for which the answer matters. */
export async function findOutsiders(tree: ProcessTree): Promise<Surroundings['outsiders']> {
  const matters = (descriptor: Descriptor) => {
    const { kind, pid, fd, flags } = descriptor;
    const isStdio = (other: Descriptor) => other.fd <= 2 && other.description === descriptor.description;
    const isForwarded = (pid === tree[0].pid && fd <= 2) || tree[0].descriptors.some(isStdio);
    if (kind === 'pipe') return !isForwarded || hasBothEnds(descriptor, tree);
    if (kind !== 'file') return kind === 'other';
    return accessMode(descriptor) !== OPEN.read && (!isForwarded || (flags & OPEN.append) === 0);
  };
  const wanted = Map.groupBy(tree.flatMap(({ descriptors }) => descriptors).filter(matters), ({ target }) => target);
  // Nearly every process maps the C library's caches in /usr as shared, and nobody writes to those.
  const shared = tree.flatMap(({ mappings }) =>
    mappings.filter((one) => writesThrough(one) || (one.permissions.endsWith('s') && !one.name.startsWith('/usr/'))),
  );
  const mapped = Map.groupBy(shared, ({ file }) => file);
  const outsiders = new Map<number | string, number>();
  if (wanted.size + mapped.size === 0) return outsiders;
  const others = numbersIn('/proc').filter((pid) => !tree.some((process) => process.pid === pid));
  for (const [index, pid] of others.entries()) {
    if (index % PROCESSES_PER_TURN === 0) await yieldToOthers();
    for (const { fd, target } of wanted.size === 0 ? [] : readDescriptors(pid))
      for (const own of wanted.get(target) ?? [])
        if (own.kind === 'pipe') outsiders.set(target, pid);
        else if (isSameDescription(own, { pid, fd })) outsiders.set(own.description, pid);
    for (const { file, permissions } of mapped.size === 0 ? [] : await readMappings(pid, 'maps'))
      if (file !== undefined && mapped.get(file)?.some((own) => writesThrough(own) || /^.w.s$/.test(permissions)))
        outsiders.set(file, pid);
  }
  return outsiders;
}
