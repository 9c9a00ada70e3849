// The subcommands of `plumpos ctl` that control how speed and load are counted and displayed.
import { PlumpError } from '../base/errors.ts';
import { agentClient } from '../client/agent-client.ts';
import { MAX_INTERVAL_S } from '../model/decay.ts';
import { findNode } from '../model/find-node.ts';
import { STANDARD_SPEED } from '../model/speed.ts';
import { speedOf } from './ctl-speed.ts';

type Show = (answer: unknown, text: string) => void;
type Words = readonly (string | undefined)[];

export const CTL_KNOBS: Readonly<Record<string, (words: Words, show: Show) => Promise<void>>> = {
  async setspeed(words) {
    checkEnd('setspeed', words, 1);
    await agentClient().jobs.change({ speed: speedOf(words[0]) });
  },
  async getyard(words, show) {
    checkEnd('getyard', words, 0);
    const { yard } = await agentClient().jobs.settings();
    show({ yard }, `${String(yard)}\n`);
  },
  async setyard(words) {
    checkEnd('setyard', words, 1);
    await agentClient().jobs.change({ yard: await yardOf(words[0]) });
  },
  async getdecay(words, show) {
    checkEnd('getdecay', words, 0);
    const { decaySeconds: interval, slowDecay: slow, fastDecay: fast } = await agentClient().jobs.settings();
    show({ interval, slow, fast }, `${String(interval)} ${String(slow)} ${String(fast)}\n`);
  },
  async setdecay(words) {
    checkEnd('setdecay', words, 3);
    await agentClient().jobs.change(decayOf(words));
  },
};

/** Parses INTERVAL (seconds) and the optional SLOW and FAST (thousandths). @throws PlumpError PLUMP_USAGE */
export function decayOf([interval, slow, fast]: Words): Readonly<Record<string, number>> {
  const decaySeconds = numberOf(interval, 1, MAX_INTERVAL_S);
  if (slow === undefined && fast === undefined) return { decaySeconds };
  const [slowDecay, fastDecay] = [numberOf(slow, 0, 1000), numberOf(fast, 0, 1000)];
  return { decaySeconds, slowDecay, fastDecay };
}

function numberOf(word: string | undefined, least: number, most: number): number {
  const number = Number(word);
  if (word !== undefined && /^\d{1,4}$/.test(word) && number >= least && number <= most) return number;
  throw new PlumpError(
    'PLUMP_USAGE',
    `plumpos ctl setdecay: ${word === undefined ? 'a number is missing' : `'${word}' is not a valid value`}`,
    {
      hint: `setdecay INTERVAL [SLOW FAST]: INTERVAL is 1 to ${MAX_INTERVAL_S} seconds; SLOW and FAST are 0 to 1000`,
    },
  );
}

async function yardOf(word: string | undefined): Promise<number | undefined> {
  if (word === undefined)
    throw new PlumpError('PLUMP_USAGE', 'plumpos ctl setyard: a member is required as the reference', {
      hint: 'setyard NODE, setyard this, or setyard standard (the reference CPU)',
    });
  if (word === 'standard') return STANDARD_SPEED;
  const nodes = await agentClient().nodes('missing');
  const node = word === 'this' ? nodes.find(({ self }) => self) : findNode(nodes, word);
  if (node?.speed === undefined)
    throw new PlumpError('PLUMP_REFUSED', `the speed of ${node?.name ?? 'this member'} is not known here`);
  return node.speed;
}

/** @throws PlumpError PLUMP_USAGE if there are more than `max` arguments. */
export function checkEnd(name: string, words: Words, most: number): void {
  const more = words[most];
  if (more !== undefined) throw new PlumpError('PLUMP_USAGE', `plumpos ctl ${name}: unexpected argument '${more}'`);
}
