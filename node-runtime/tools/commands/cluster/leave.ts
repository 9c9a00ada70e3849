// `plumpos leave` leaves the cluster, which the other members learn at once. On a head it also undoes the join.
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { Status } from '../../../common/model/member/status.ts';

export const leaveVerb = defineVerb({
  name: 'leave',
  group: 'Cluster',
  summary: 'leave the cluster; on a head, undo the join without a trace',
  details: `\
Guests get 30 s to migrate elsewhere, and the member's own jobs end. A node keeps running outside the cluster
until 'plumpos join' or a reboot. A head loses its key, history and checkpoints, and keeps the package plumpos.`,
  examples: ['sudo plumpos leave'],
  options: { json: { type: 'flag', help: 'print the result as one JSON object' } },
  run: async ({ values, io }) => {
    const say = (kind: Status['kind'], text: string) =>
      io.out(values.json ? `${JSON.stringify({ left: true, kind })}\n` : `${text}\n`);
    if (process.getuid?.() !== 0)
      throw new PlumpError('PLUMP_DENIED', 'only root can leave the cluster', { hint: 'sudo plumpos leave' });
    const { isHead, removeHead } = await import('../../head/head-install.ts');
    if (isHead()) {
      await removeHead();
      say('head', 'left: everything the join put on this machine is gone');
      return EXIT.done;
    }
    await agentClient().leave();
    say('node', 'left the cluster');
    return EXIT.done;
  },
});
