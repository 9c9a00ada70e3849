// `plumpos events` prints this member's event log.
import { withoutControls } from '../../../common/base/controls.ts';
import { EXIT } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { ClusterEvent } from '../../../common/model/event.ts';

export const eventsVerb = defineVerb({
  name: 'events',
  group: 'Cluster',
  summary: 'show the events that this member has recorded',
  examples: ['plumpos events', 'plumpos events --follow --json'],
  options: {
    follow: { type: 'flag', short: 'f', help: 'keep printing new events until interrupted' },
    json: { type: 'flag', help: 'print one JSON object per line' },
    after: { type: 'integer', min: 0, default: 0, help: 'show only events after this sequence number' },
  },
  run: async ({ values, io }) => {
    const show = (event: ClusterEvent) => io.out(values.json ? `${JSON.stringify(event)}\n` : eventLine(event));
    const agent = agentClient();
    if (values.follow) for await (const event of agent.follow(values.after, io.signal)) show(event);
    else for (const event of await agent.events(values.after)) show(event);
    return EXIT.done;
  },
});

function eventLine(event: ClusterEvent): string {
  return `${event.time.slice(0, 19).replace('T', ' ')}  ${event.type.padEnd(18)}  ${withoutControls(event.text)}\n`;
}
