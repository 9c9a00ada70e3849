// `plumpos tune` measures this member's speed again.
import { EXIT } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { SpeedView } from '../../../common/model/cpu/speed.ts';

export const tuneVerb = defineVerb({
  name: 'tune',
  group: 'Jobs',
  summary: 'measure the speed of this member again',
  details: `\
The agent measures the speed at each boot, and raises it if a later measurement on the idle member is higher.
This command measures at once, which takes two seconds, and uses the result even if it is lower.
It also clears a speed set with 'plumpos ctl setspeed'. 10000 is the reference CPU of docs/internals/balancer.md.`,
  examples: ['sudo plumpos tune'],
  options: { json: { type: 'flag', help: 'print the result as one JSON object' } },
  run: async ({ values, io }) => {
    const view = await agentClient().tune();
    io.out(values.json ? `${JSON.stringify(view)}\n` : tuneText(view));
    return EXIT.done;
  },
});

function tuneText({ speed, measured }: SpeedView): string {
  const { integer = 0, float = 0, alone = speed } = measured ?? {};
  const siblings = alone === speed ? [] : [`a CPU that has its core to itself ${alone}`];
  return `${[`speed ${speed}`, `integer ${integer}, floating point ${float}`, ...siblings].join('\n')}\n`;
}
