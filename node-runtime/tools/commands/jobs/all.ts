// `plumpos all` is like dsh: it runs a command as the caller's job here and on every member that takes guests.
import { CPU_LEVELS, type CpuLevel, hasCpuLevel, is32Bit } from '../../../common/model/cpu/architecture.ts';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { PlaceView } from '../../../common/model/job/job.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { whoRuns } from '../who-runs.ts';

export const allVerb = defineVerb({
  name: 'all',
  group: 'Jobs',
  startsJobs: true,
  summary: 'run a command here and on every member that takes guests',
  words: '[--] COMMAND…',
  stopAtWord: true,
  details: `Each output line is prefixed with the member's name. The command sees your files on every member. The exit
status is 3 if it failed on only some members. A head takes guests only after 'plumpos ctl noblock'. If root runs this
on a node, the command runs as plump, the node's only user. 32-bit members are left out without --needs.`,
  examples: ['plumpos all -- uptime', 'plumpos all -- sh -c "nproc; free -m"'],
  options: {
    user: { type: 'string', value: 'NAME', help: 'run as this user (for root, whose own programs stay at home)' },
    needs: {
      type: 'choice',
      value: CPU_LEVELS.join('|'),
      choices: CPU_LEVELS,
      help: 'the command is a 32-bit program for this CPU: run it on 32-bit members that have one, too',
    },
  },
  run: async ({ values, positionals, io }) => {
    if (positionals.length === 0) throw new PlumpError('PLUMP_USAGE', 'plumpos all: a command is required');
    const agent = agentClient();
    const [nodes, places] = await Promise.all([agent.nodes(), agent.jobs.places()]);
    const kind = nodes.find(({ self }) => self)?.kind ?? 'head';
    const as = whoRuns(values.user, process.getuid?.() ?? 0, kind, 'plumpos all --user NAME -- COMMAND');
    const members = membersFor(nodes, places, values.needs);
    for (const { name } of leftOut32Bit(nodes, values.needs))
      io.err(`${name}: left out: it is a 32-bit PC${values.needs ? ` that lacks ${values.needs}` : ' (see --needs)'}`);
    const { runOn } = await import('./run-on.ts');
    const statuses = await Promise.all(members.map(({ name, overlay }) => runOn(name, overlay, positionals, as, io)));
    const failed = statuses.filter((status) => status !== 0).length;
    if (failed === 0) return EXIT.done;
    return failed === members.length ? EXIT.failed : EXIT.partly;
  },
});

/** What decides whether a member runs the command. */
export type MemberRow = Pick<NodeView, 'overlay' | 'state' | 'self'> & Partial<Pick<NodeView, 'abi' | 'cpuFlags'>>;

/** Returns the other 32-bit members that cannot run a program with these needs, or a 64-bit program without any. */
export function leftOut32Bit<T extends MemberRow>(nodes: readonly T[], needs?: CpuLevel): readonly T[] {
  const suits = ({ cpuFlags = [] }: T) => needs !== undefined && hasCpuLevel({ cpuFlags }, needs);
  return nodes.filter((node) => node.state === 'alive' && !node.self && is32Bit(node) && !suits(node));
}

/**
 * Returns this member and the living members that take guests. One that gave no answer may be busy, and is included.
 */
export function membersFor<T extends MemberRow>(
  nodes: readonly T[],
  places: readonly PlaceView[],
  needs?: CpuLevel,
): readonly T[] {
  const closed = new Set(places.flatMap(({ overlay, closed: reason }) => (reason === undefined ? [] : [overlay])));
  for (const { overlay } of leftOut32Bit(nodes, needs)) closed.add(overlay);
  return nodes.filter(({ state, self, overlay }) => self || (state === 'alive' && !closed.has(overlay)));
}
