// `plumpos nodes` lists the members of the cluster.
import { cpuLevelOf, is32Bit } from '../../../common/model/cpu/architecture.ts';
import { EXIT } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { findNode, numberText } from '../../../common/model/member/find-node.ts';
import { hasSlowLink, type NodeView } from '../../../common/model/member/member.ts';
import { durationText } from '../../../common/base/duration.ts';
import { tableText } from '../../../common/terminal/table.ts';
import { type TypedNode, withCpuTypes } from '../../../common/model/cpu/cpu-types.ts';

export const nodesVerb = defineVerb({
  name: 'nodes',
  group: 'Cluster',
  summary: 'list the members of the cluster',
  words: '[NODE…]',
  details: `NODE is a name, a number as showmap prints it, or an address. This member is marked with *.
LOAD: 100 is one CPU-bound process per CPU of standard speed. SPEED: of one CPU, 10000 is the reference.
CORES: physical cores/CPUs, if any member has several CPUs per core. SPEED then applies while all are busy.
CPU: members of one type can exchange all running jobs. MOVES-TO: the types to which a job that started there can move.
A type in parentheses takes most programs. PlumpOS adapts them, and brings one home if it needs what that CPU lacks.
'plumpos ps --why' says why a job cannot go there.
For a 32-bit member, CPU is the newest level of 'plumpos run --needs' that it has. Its jobs do not migrate.
ROLE: whether the member takes guests, and where its own jobs may run (plumpos ctl role).
LINK: shown if any member has Wi-Fi or less than 1 Gbit/s. TEMP: that of the CPU, to within 5 C.`,
  examples: ['plumpos nodes', 'plumpos nodes --json'],
  options: { json: { type: 'flag', help: 'print all fields as one JSON array' } },
  run: async ({ values, positionals, io }) => {
    const all = withCpuTypes(await agentClient().nodes('missing'));
    const chosen = positionals.length === 0 ? all : positionals.map((arg) => findNode(all, arg));
    io.out(values.json ? `${JSON.stringify(chosen)}\n` : nodesText(chosen));
    const small = chosen.filter(is32Bit).map(({ name }) => name);
    if (!values.json && small.length > 0)
      io.err(`32-bit: ${small.join(', ')} (only for 32-bit programs, with --on or --needs; their jobs do not migrate)`);
    return EXIT.done;
  },
});

interface Column {
  readonly title: string;
  readonly isWanted: (node: NodeView) => boolean;
  readonly cell: (node: NodeView) => string;
}

/** A column appears if any member wants it. */
const OPTIONAL_COLUMNS: readonly Column[] = [
  {
    title: 'LINK',
    isWanted: hasSlowLink,
    cell: ({ wifi, linkMbit }) => (wifi === true ? 'Wi-Fi' : linkMbit === undefined ? '-' : `${linkMbit}M`),
  },
  {
    title: 'TEMP',
    isWanted: ({ temperatureC }) => temperatureC !== undefined,
    cell: ({ temperatureC }) => (temperatureC === undefined ? '-' : `${temperatureC}C`),
  },
];

function nodesText(nodes: readonly TypedNode[]): string {
  const hasThreads = nodes.some(({ cores, cpus }) => cores !== undefined && cores < cpus);
  const ifThreads = (cell: string) => (hasThreads ? [cell] : []);
  const optional = OPTIONAL_COLUMNS.filter(({ isWanted }) => nodes.some(isWanted));
  const rows = nodes
    .toSorted((a, b) => a.number - b.number || (a.name < b.name ? -1 : 1))
    .map((node) => [
      node.number === 0 ? '-' : numberText(node.number),
      `${node.name || '?'}${node.self ? ' *' : ''}`,
      stateText(node),
      node.load === undefined ? '-' : String(node.load),
      node.speed === undefined ? '-' : String(node.speed),
      node.addresses.join(' ') || '-',
      node.kernel || '-',
      node.criu === '' ? '-' : node.criu,
      ...ifThreads(`${node.cores ?? '-'}/${node.cpus}`),
      is32Bit(node) ? cpuLevelOf(node) : node.cpuType || '-',
      `${node.migratesTo.join(',') || '-'}${node.adaptsTo.length > 0 ? `(${node.adaptsTo.join(',')})` : ''}`,
      node.role || '-',
      node.release || '-',
      ...optional.map(({ cell }) => cell(node)),
    ]);
  return tableText([
    [
      'NUMBER',
      'NAME',
      'STATE',
      'LOAD',
      'SPEED',
      'ADDRESSES',
      'KERNEL',
      'CRIU',
      ...ifThreads('CORES'),
      'CPU',
      'MOVES-TO',
      'ROLE',
      'VERSION',
      ...optional.map(({ title }) => title),
    ],
    ...rows,
  ]);
}

function stateText(node: NodeView): string {
  if (node.state === 'incompatible') return `incompatible (image ${node.image || 'unknown'})`;
  if (node.state === 'alive') return node.onBattery === true ? 'alive, on battery' : 'alive';
  return `${node.state}, silent ${durationText(node.silentMs / 1000)}`;
}
