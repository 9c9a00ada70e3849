// `plumpos off` and `plumpos reboot` shut nodes down, and `plumpos wake` switches them on again.
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { readLine } from '../../../common/base/read-line.ts';
import { defineVerb, type Io, type Verb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { PowerAction, PowerRequest, PowerResult, WakeTarget } from '../../../common/model/member/power.ts';
import { tableText } from '../../../common/terminal/table.ts';

const SWITCH_OPTIONS = {
  all: { type: 'flag', noEnvironment: true, help: 'all nodes that are up; never a head' },
  force: { type: 'flag', noEnvironment: true, help: 'go on even if jobs, scratch files or checkpoints are lost' },
  'dry-run': { type: 'flag', help: 'only show the warnings, and what would be lost' },
  json: { type: 'flag', help: 'print the results as one JSON array' },
} as const;

const DETAILS = `All named nodes are blocked first, and then send their guests away. A node stays on if a guest cannot
leave, or if it has jobs of its own, scratch files or checkpoints. The exit status is then 3, or 1 if all stay on.`;

/** What a node does, what it would do, and what its warnings mean. */
const WORDS = {
  off: { does: 'switches off', would: 'would switch off', risk: 'will need its power button' },
  reboot: { does: 'reboots', would: 'would reboot', risk: 'may not come back' },
} as const;

export const offVerb = switchVerb('off', 'switch nodes off, after their guests have left', DETAILS);

export const rebootVerb = switchVerb(
  'reboot',
  'reboot nodes, after their guests have left',
  `${DETAILS}\nIt warns if a node may not come back, and at a terminal it then asks, unless --force is given.`,
);

export const wakeVerb = defineVerb({
  name: 'wake',
  group: 'Cluster',
  summary: 'switch nodes on with Wake-on-LAN',
  words: '[NODE…]',
  details: `A head remembers every node that it has seen, and NODE is the name or a MAC address of one. The PC's firmware
must allow Wake-on-LAN. The command does not wait for the nodes.`,
  examples: ['sudo plumpos wake --all', 'sudo plumpos wake n1 n2', 'plumpos wake --list'],
  options: {
    all: { type: 'flag', noEnvironment: true, help: 'all remembered nodes that are not up' },
    list: { type: 'flag', noEnvironment: true, help: 'list the remembered nodes, and wake none' },
    json: { type: 'flag', help: 'print the nodes as one JSON array' },
  },
  run: async ({ values, positionals, io }) => {
    if (values.list && (values.all || positionals.length > 0))
      throw new PlumpError('PLUMP_USAGE', 'plumpos wake: --list excludes --all and NODE');
    const { power } = agentClient(io.signal);
    const nodes = await (values.list ? power.known() : power.wake({ on: targetsOf('wake', values.all, positionals) }));
    if (values.json) io.out(`${JSON.stringify(nodes)}\n`);
    else if (values.list) io.out(knownTable(nodes));
    else if (nodes.length === 0) io.err('no node that this head remembers is off');
    else for (const { name, macs } of nodes) io.out(`${withoutControls(name)}: sent to ${macs.join(', ')}\n`);
    return EXIT.done;
  },
});

function switchVerb(action: PowerAction, summary: string, details: string): Verb {
  return defineVerb({
    name: action,
    group: 'Cluster',
    summary,
    words: '[NODE…]',
    details,
    examples: [`sudo plumpos ${action} n1 n2`, `sudo plumpos ${action} --all`],
    options: SWITCH_OPTIONS,
    run: async ({ values: { all, force, json, 'dry-run': dryRun }, positionals, io }) => {
      const { power } = agentClient(io.signal);
      const request = { action, on: targetsOf(action, all, positionals), force, dryRun };
      const mayAsk = action === 'reboot' && !force && !dryRun && process.stdin.isTTY;
      // With `force`, a node is not left out of the warnings for a guest that may yet be able to move.
      const preview = () => power.switch({ ...request, dryRun: true, force: true });
      const hasWarned = mayAsk && (await confirmRisks(await preview(), io));
      const results = await power.switch(request);
      if (!hasWarned) for (const line of warningLines(results, action)) io.err(line);
      if (json) io.out(`${JSON.stringify(results)}\n`);
      else for (const result of results) if (result.error === undefined) io.out(`${outcomeText(result, request)}\n`);
      return reportRefusals(results, io);
    },
  });
}

function targetsOf(command: string, all: boolean, names: readonly string[]): PowerRequest['on'] {
  if (all === names.length > 0)
    throw new PlumpError('PLUMP_USAGE', `plumpos ${command} needs either the names of nodes or --all`);
  return all ? 'all' : names;
}

/** Returns whether it has asked. @throws PlumpError PLUMP_REFUSED unless the user agrees */
async function confirmRisks(results: readonly PowerResult[], io: Io): Promise<boolean> {
  const lines = warningLines(results, 'reboot');
  if (lines.length === 0) return false;
  for (const line of [...lines, 'Reboot all the same? [y/N]']) io.err(line);
  if (/^y(es)?$/i.test(await readLine(io.signal))) return true;
  throw new PlumpError('PLUMP_REFUSED', 'no node was rebooted');
}

/** Returns one line per warning, because the nodes of a room usually share it. */
function warningLines(results: readonly PowerResult[], action: PowerAction): string[] {
  const pairs = results.flatMap(({ name, warnings, error }) =>
    error === undefined ? warnings.map((warning) => ({ name, warning })) : [],
  );
  return [...Map.groupBy(pairs, ({ warning }) => warning)].map(([warning, nodes]) =>
    withoutControls(`warning: ${nodes.map(({ name }) => name).join(', ')}: it ${WORDS[action].risk}: ${warning}`),
  );
}

function outcomeText({ name, moved, losses }: PowerResult, { action, dryRun }: PowerRequest): string {
  const parts = [
    `${name}: ${WORDS[action][dryRun ? 'would' : 'does']}`,
    ...(moved > 0 ? [`${moved} guest${moved === 1 ? '' : 's'} moved away`] : []),
    ...(losses.length > 0 ? [`it loses ${losses.join(', and ')}`] : []),
  ];
  return withoutControls(parts.join('; '));
}

function reportRefusals(results: readonly PowerResult[], io: Io): number {
  if (results.length === 0) io.err('no node is up');
  const refused = results.filter(({ error }) => error !== undefined);
  for (const { name, error } of refused) io.err(withoutControls(`plumpos: ${name}: ${error}`));
  if (refused.some(({ losses }) => losses.length > 0)) io.err('  --force accepts the loss');
  if (refused.length === 0) return EXIT.done;
  return refused.length === results.length ? EXIT.failed : EXIT.partly;
}

function knownTable(nodes: readonly WakeTarget[]): string {
  const rows = nodes.map(({ name, up, macs }) => [withoutControls(name), up ? 'yes' : 'no', macs.join(' ')]);
  return tableText([['NAME', 'UP', 'MAC'], ...rows]);
}
