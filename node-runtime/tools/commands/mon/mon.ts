// `plumpos mon`, openMosix's mosmon, shows a live chart of every member's load.
import { existsSync } from 'node:fs';
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { defineVerb, type Io } from '../../../common/cli/verb.ts';
import { type AgentClient, agentClient, untilAgentAnswers } from '../../client/agent-client.ts';
import type { ClusterEvent } from '../../../common/model/event.ts';
import { BAR_KINDS, type BarKind } from '../../../common/display/load-bars.ts';
import { isMove, moveLines } from '../../../common/display/moves.ts';
import { PATHS } from '../../../common/model/paths.ts';
import { pause } from './mon-moves.ts';
import { type MonView, monPicture } from './mon-picture.ts';

/** mosmon's options for the layout of node numbers. They are ignored, because the chart shows names. */
const OLD_LAYOUT = /^(-[wvVa]|\+\d+)$/;

const AGENT_AWAY_MS = 60_000;

export const monVerb = defineVerb({
  name: 'mon',
  aliases: ['mosmon'],
  group: 'Cluster',
  summary: 'show a live chart of load, speed and memory, and recent migrations',
  details: `\
Prints the chart once if the output is not a terminal. Keys: l load, s speed, m memory, u utilisation, d show or
hide dead members, t totals, arrow keys to scroll, q or Ctrl-C to quit. The migrations shown are those of this member's
own jobs, wherever they run, and of guests that arrive or leave. docs/reference/watching.md explains the bars.`,
  rewrite: (args) => args.filter((arg) => !OLD_LAYOUT.test(arg)),
  examples: ['plumpos mon', 'plumpos mon -m', 'plumpos mon --json'],
  options: {
    load: { type: 'flag', short: 'l', help: 'start with the load chart (the default)' },
    speed: { type: 'flag', short: 's', help: 'start with the CPU speed chart' },
    memory: { type: 'flag', short: 'm', help: 'start with the memory chart' },
    utilisation: { type: 'flag', short: 'u', help: 'start with the utilisation chart' },
    totals: { type: 'flag', short: 't', help: 'add a line with the totals of all members' },
    dead: { type: 'flag', short: 'd', help: 'accepted for mosmon; dead members are shown until the d key hides them' },
    every: { type: 'number', min: 0.5, default: 1, value: 'SECONDS', help: 'refresh interval' },
    json: { type: 'flag', help: 'print one JSON object per line: time, nodes, and the moves since the previous line' },
  },
  run: async ({ values, io }) => {
    const view: MonView = { kind: kindOf(values), dead: true, totals: values.totals, from: 0 };
    await untilAgentAnswers(io.signal);
    const agent = agentClient(undefined, { waits: false });
    const everyMs = (values.every ?? 1) * 1000;
    if (values.json) await stream(agent, io, everyMs);
    else if (io.terminal) {
      const { watchMembers } = await import('./mon-screen.ts');
      await watchMembers({ agent, view, everyMs, signal: io.signal, terminal: process });
    } else io.out(await onePicture(agent, view, Number(io.env['COLUMNS']) || 80));
    return EXIT.done;
  },
});

function kindOf(values: Readonly<Record<BarKind, boolean>>): BarKind {
  const [kind = 'load', more] = BAR_KINDS.filter((candidate) => values[candidate]);
  if (more !== undefined) throw new PlumpError('PLUMP_USAGE', `--${kind} and --${more} exclude each other`);
  return kind;
}

async function onePicture(agent: AgentClient, view: MonView, columns: number): Promise<string> {
  const [nodes, events] = await Promise.all([agent.nodes('missing'), agent.events()]);
  const lines = monPicture({ nodes, moves: moveLines(events) }, view, { columns, rows: Number.POSITIVE_INFINITY });
  return lines.map((line) => `${line}\n`).join('');
}

/** Prints one JSON line per interval until the signal aborts. */
async function stream(agent: AgentClient, io: Io, everyMs: number): Promise<void> {
  const clock = systemClock();
  let last = (await agent.events()).at(-1);
  let answered = clock.now();
  while (!io.signal.aborted) {
    try {
      const [nodes, events] = await Promise.all([agent.nodes('missing'), eventsAfter(agent, last)]);
      last = events.at(-1) ?? last;
      answered = clock.now();
      io.out(`${JSON.stringify({ time: new Date().toISOString(), nodes, moves: events.filter(isMove) })}\n`);
    } catch (error) {
      // The stream also outlasts an upgrade, during which the agent is stopped.
      const isAway = error instanceof PlumpError && error.code === 'PLUMP_NO_AGENT' && existsSync(PATHS.run);
      if (!isAway || clock.now() > answered + AGENT_AWAY_MS) throw error;
    }
    await pause(everyMs, io.signal);
  }
}

/** A restarted agent numbers its events from 1 again, so if our last event is gone, all of its events are new. */
async function eventsAfter(agent: AgentClient, last: ClusterEvent | undefined): Promise<readonly ClusterEvent[]> {
  if (last === undefined) return await agent.events();
  const [same, ...later] = await agent.events(last.seq - 1);
  return same?.seq === last.seq && same.time === last.time ? later : await agent.events();
}
