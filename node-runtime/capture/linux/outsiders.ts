// Finds the processes outside a tree that share its pipes, its open files or its mapped files.
import { setImmediate as yieldToOthers } from 'node:timers/promises';
import { readMappings } from '../../linux/mappings.ts';
import { readDescriptors } from '../../linux/task-facts.ts';
import { hasBothEnds } from '../core/descriptors.ts';
import { type Descriptor, OPEN, type ProcessTree, writesThrough } from '../core/process.ts';
import { type Outsider, RELATIONS } from '../core/surroundings.ts';
import { isSameDescription } from './read-descriptors.ts';
import { numbersIn } from './read-stat.ts';
import { readAncestors } from './read-ancestors.ts';

const PROCESSES_PER_TURN = 50;

/** Reads the descriptors of every process, but only if the tree has something for which the answer matters. */
export async function findOutsiders(tree: ProcessTree): Promise<ReadonlyMap<number | string, Outsider>> {
  const matters = (descriptor: Descriptor) => {
    const { kind, pid, fd, flags } = descriptor;
    const isStdio = (other: Descriptor) => other.fd <= 2 && other.description === descriptor.description;
    const isForwarded = (pid === tree[0].pid && fd <= 2) || tree[0].descriptors.some(isStdio);
    if (kind === 'pipe') return !isForwarded || hasBothEnds(descriptor, tree);
    if (kind !== 'file' && kind !== 'unexported') return kind === 'other';
    return !isForwarded || (flags & OPEN.append) === 0;
  };
  const wanted = Map.groupBy(tree.flatMap(({ descriptors }) => descriptors).filter(matters), ({ target }) => target);
  // Nearly every process maps the C library's caches in /usr as shared, and nobody writes to those.
  const shared = tree.flatMap(({ mappings }) =>
    mappings.filter((one) => writesThrough(one) || (one.permissions.endsWith('s') && !one.name.startsWith('/usr/'))),
  );
  const mapped = Map.groupBy(shared, ({ file }) => file);
  const outsiders = new Map<number | string, Outsider>();
  if (wanted.size + mapped.size === 0) return outsiders;
  const ancestors = await readAncestors(tree[0]);
  const add = (key: number | string, pid: number) => {
    const relation = ancestors.get(pid) ?? 'other';
    if (RELATIONS.indexOf(relation) >= RELATIONS.indexOf(outsiders.get(key)?.relation ?? 'waiting'))
      outsiders.set(key, { pid, relation });
  };
  const others = numbersIn('/proc').filter((pid) => !tree.some((process) => process.pid === pid));
  for (const [index, pid] of others.entries()) {
    if (index % PROCESSES_PER_TURN === 0) await yieldToOthers();
    for (const { fd, target } of wanted.size === 0 ? [] : readDescriptors(pid))
      for (const own of wanted.get(target) ?? [])
        if (own.kind === 'pipe') add(target, pid);
        else if (isSameDescription(own, { pid, fd })) add(own.description, pid);
    for (const { file, permissions } of mapped.size === 0 ? [] : await readMappings(pid, 'maps'))
      if (file !== undefined && mapped.get(file)?.some((own) => writesThrough(own) || /^.w.s$/.test(permissions)))
        add(file, pid);
  }
  return outsiders;
}
