// The subcommands of `plumpos ctl` that query one member, as openMosix's mosctl did.
import { durationText } from '../../../common/base/duration.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { agentClient } from '../../client/agent-client.ts';
import { findNode, numberText } from '../../../common/model/member/find-node.ts';
import { loadByYard } from '../../../common/model/member/load-figures.ts';
import { type NodeView, isLiving } from '../../../common/model/member/member.ts';
import { STANDARD_SPEED } from '../../../common/model/cpu/speed.ts';
import { rejectExtraArgs } from './ctl-knobs.ts';

/** Each takes an optional member, and defaults to this one. */
export const NODE_QUERIES = ['status', 'isup', 'whois', 'getload', 'getspeed', 'getmem', 'getfree', 'getutil'] as const;
type NodeQuery = (typeof NODE_QUERIES)[number];

/** The field of NodeView that each subcommand prints. */
const FIGURES = {
  getload: 'load',
  getspeed: 'speed',
  getmem: 'freeMB',
  getfree: 'unusedMB',
  getutil: 'utilisation',
} as const satisfies Partial<Record<NodeQuery, keyof NodeView>>;

/** The settings that `status` mentions when they are on. */
const KNOBS: Readonly<Record<string, string>> = {
  stay: 'moves nothing by itself (stay)',
  lstay: 'keeps its own jobs (lstay)',
  quiet: 'neither tells nor hears load (quiet)',
};

/** The output as JSON and as text, and the exit status. */
interface NodeAnswer {
  readonly json: Readonly<Record<string, unknown>>;
  readonly text: string;
  readonly exit: number;
}

export function isNodeQuery(query: string | undefined): query is NodeQuery {
  return NODE_QUERIES.some((known) => known === query);
}

/**
 * Runs `plumpos ctl QUERY [NODE]`.
 * @throws PlumpError PLUMP_USAGE, or PLUMP_REFUSED if the member does not report the value.
 */
export async function ctlNode(query: NodeQuery, args: readonly (string | undefined)[]): Promise<NodeAnswer> {
  rejectExtraArgs(query, args, 1);
  const [given] = args;
  const agent = agentClient();
  const nodes = await agent.nodes();
  const node = given === undefined ? nodes.find(({ self }) => self) : findNode(nodes, given);
  if (node === undefined) throw new PlumpError('PLUMP_REFUSED', 'this member is not in the member list yet');
  const asked = query === 'isup' || query === 'whois' ? nodes : await agent.nodes(node.overlay);
  const isSetHere = query === 'getload' || (query === 'status' && node.self);
  const settings = isSetHere ? await agent.jobs.settings() : {};
  return nodeAnswer(query, asked.find(({ id }) => id === node.id) ?? node, settings);
}

/**
 * @param settings this member's settings, since those of others are not known here. Load is scaled to `yard`.
 * @throws PlumpError PLUMP_REFUSED if the member's value is not known.
 */
export function nodeAnswer(
  query: NodeQuery,
  node: NodeView,
  settings: Readonly<Record<string, unknown>> = {},
): NodeAnswer {
  const { name, number, addresses, state } = node;
  if (query === 'whois') {
    const text = [numberText(number), name, ...addresses].join(' ');
    return { json: { number, name, addresses }, text: `${text}\n`, exit: EXIT.done };
  }
  if (query === 'isup') {
    const up = isLiving(node);
    return { json: { up }, text: up ? 'yes\n' : 'no\n', exit: up ? EXIT.done : EXIT.failed };
  }
  if (query === 'status') {
    const { blocked, pressed } = node;
    const knobs = Object.keys(KNOBS).filter((knob) => settings[knob] === true);
    const text = [statusText(node), ...knobs.map((knob) => KNOBS[knob])].join(', ');
    return {
      json: { name, state, blocked, pressed, knobs, role: node.role },
      text: `${name}: ${text}\n`,
      exit: EXIT.done,
    };
  }
  const figure = FIGURES[query];
  const known = node[figure];
  if (known === undefined) throw unknownFigure(node);
  const value = figure === 'load' ? loadByYard(known, Number(settings['yard'] ?? STANDARD_SPEED)) : known;
  return { json: { [figure]: value }, text: `${value}\n`, exit: EXIT.done };
}

function statusText(node: NodeView): string {
  const { state, silentMs, blocked, pressed, role } = node;
  if (!isLiving(node)) return state === 'incompatible' ? state : `${state}, silent ${durationText(silentMs / 1000)}`;
  return [
    state === 'suspect' ? 'up, but does not answer now' : 'up',
    ...(role === 'single' ? [] : [`role ${role}`]),
    ...(blocked === undefined ? [] : [blocked ? 'takes no guests' : 'takes guests']),
    ...(pressed === true ? ['short of memory'] : []),
  ].join(', ');
}

function unknownFigure(node: NodeView): PlumpError {
  const why = isLiving(node) ? "does not report this value (run 'plumpos status' there)" : `is ${node.state}`;
  return new PlumpError('PLUMP_REFUSED', `${node.name} ${why}`);
}
