// The subcommands of `plumpos ctl` that control how speed and load are counted and displayed.
import { PlumpError } from '../../../common/base/errors.ts';
import { agentClient } from '../../client/agent-client.ts';
import { MAX_INTERVAL_S } from '../../../common/model/member/decay.ts';
import { findNode } from '../../../common/model/member/find-node.ts';
import { STANDARD_SPEED } from '../../../common/model/cpu/speed.ts';
import { speedOf } from './ctl-speed.ts';

type Show = (answer: unknown, text: string) => void;
type Change = Readonly<Record<string, unknown>>;
type Args = readonly (string | undefined)[];

/** A subcommand that sets something returns its change. */
export const CTL_KNOBS: Readonly<Record<string, (args: Args, show: Show) => Promise<Change | void>>> = {
  async setspeed(args) {
    rejectExtraArgs('setspeed', args, 1);
    return { speed: args[0] === 'measured' ? null : speedOf(args[0]) };
  },
  async getyard(args, show) {
    rejectExtraArgs('getyard', args, 0);
    const { yard } = await agentClient().jobs.settings();
    show({ yard }, `${String(yard)}\n`);
  },
  async setyard(args) {
    rejectExtraArgs('setyard', args, 1);
    return { yard: await yardOf(args[0]) };
  },
  async getdecay(args, show) {
    rejectExtraArgs('getdecay', args, 0);
    const { decaySeconds: interval, slowDecay: slow, fastDecay: fast } = await agentClient().jobs.settings();
    show({ interval, slow, fast }, `${String(interval)} ${String(slow)} ${String(fast)}\n`);
  },
  async setdecay(args) {
    rejectExtraArgs('setdecay', args, 3);
    return decayOf(args);
  },
};

/** Parses INTERVAL (seconds) and the optional SLOW and FAST (thousandths). @throws PlumpError PLUMP_USAGE */
export function decayOf([interval, slow, fast]: Args): Readonly<Record<string, number>> {
  const decaySeconds = numberOf(interval, 1, MAX_INTERVAL_S);
  if (slow === undefined && fast === undefined) return { decaySeconds };
  const [slowDecay, fastDecay] = [numberOf(slow, 0, 1000), numberOf(fast, 0, 1000)];
  return { decaySeconds, slowDecay, fastDecay };
}

function numberOf(arg: string | undefined, min: number, max: number): number {
  const number = Number(arg);
  if (arg !== undefined && /^\d{1,4}$/.test(arg) && number >= min && number <= max) return number;
  throw new PlumpError(
    'PLUMP_USAGE',
    `plumpos ctl setdecay: ${arg === undefined ? 'a number is missing' : `'${arg}' is not a valid value`}`,
    {
      hint: `setdecay INTERVAL [SLOW FAST]: INTERVAL is 1 to ${MAX_INTERVAL_S} seconds; SLOW and FAST are 0 to 1000`,
    },
  );
}

async function yardOf(arg: string | undefined): Promise<number | undefined> {
  if (arg === undefined)
    throw new PlumpError('PLUMP_USAGE', 'plumpos ctl setyard: a member is required as the reference', {
      hint: 'setyard NODE, setyard this, or setyard standard (the reference CPU)',
    });
  if (arg === 'standard') return STANDARD_SPEED;
  const nodes = await agentClient().nodes('missing');
  const node = arg === 'this' ? nodes.find(({ self }) => self) : findNode(nodes, arg);
  if (node?.speed === undefined)
    throw new PlumpError('PLUMP_REFUSED', `the speed of ${node?.name ?? 'this member'} is not known here`);
  return node.speed;
}

/** @throws PlumpError PLUMP_USAGE if there are more than `max` arguments. */
export function rejectExtraArgs(name: string, args: Args, max: number): void {
  const extra = args[max];
  if (extra !== undefined) throw new PlumpError('PLUMP_USAGE', `plumpos ctl ${name}: unexpected argument '${extra}'`);
}
