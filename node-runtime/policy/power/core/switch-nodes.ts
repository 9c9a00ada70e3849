// Carries out `plumpos off` and `plumpos reboot` on several nodes.
import { messageOf } from '../../../common/base/errors.ts';
import { findNode } from '../../../common/model/member/find-node.ts';
import { isLiving, type NodeView } from '../../../common/model/member/member.ts';
import type { PowerAction, PowerOps, PowerRequest, PowerResult, Risk } from '../../../common/model/member/power.ts';

export interface SwitchDeps {
  readonly members: readonly NodeView[];
  opsOf(member: NodeView): PowerOps;
  /** Whether `plumpos serve` runs on this machine. */
  readonly isServing: boolean;
}

const WARNINGS: Readonly<Record<Risk, string>> = {
  serve: "it booted from 'plumpos serve', which does not run on this PC",
  medium: 'the CD or USB stick that it booted from has been removed',
  key: "it got the key after it booted, so it will wait for 'plumpos admit'",
  address: 'its address was typed at its keyboard, and will be lost',
  wake: 'none of its NICs supports Wake-on-LAN',
};

/**
 * Asks all nodes what they would lose, then blocks those that go down, and only then lets them send their guests away.
 * A guest therefore never moves to another of them. A node that refuses or fails does not affect the others.
 * @throws PlumpError PLUMP_USAGE before anything is changed, if a name matches no member
 */
export async function switchNodes(deps: SwitchDeps, request: PowerRequest): Promise<PowerResult[]> {
  const { members, opsOf, isServing } = deps;
  const { action, on, force = false, dryRun = false } = request;
  const chosen =
    on === 'all'
      ? members.filter((member) => member.kind === 'node' && isUp(member))
      : [...new Set(on.map((name) => findNode(members, name)))];
  let results = chosen.map((member): PowerResult => {
    const { name, overlay, state } = member;
    const error = isUp(member) ? {} : { error: `its state is ${state}` };
    return { name, overlay, moved: 0, losses: [], warnings: [], ...error };
  });
  const round = async (
    step: (ops: PowerOps) => Promise<Partial<PowerResult>>,
    takesPart?: (overlay: string) => boolean,
  ) => {
    const advance = async (result: PowerResult, index: number): Promise<PowerResult> => {
      if (result.error !== undefined || takesPart?.(result.overlay) === false) return result;
      const ops = opsOf(chosen[index] as NodeView);
      return { ...result, ...(await step(ops).catch((error) => ({ error: messageOf(error) }))) };
    };
    results = await Promise.all(results.map(advance));
  };

  await round(async (ops) => {
    const { losses: own, risks } = await ops.powerShow();
    // A real run finds out by trying to move the guests.
    const losses = [...(dryRun ? await ops.powerGuests() : []), ...own];
    return { ...verdict(losses, force || losses.length === 0), warnings: warningsOf(risks, action, isServing) };
  });
  if (dryRun) return results;
  await round((ops) => ops.powerHold().then(() => ({})));
  const shutDown = async (ops: PowerOps) => {
    const { isAccepted, moved, losses } = await ops.powerSwitch(action, force);
    return { ...verdict(losses, isAccepted), moved };
  };
  // A node that is among its own targets must stay until the others have answered.
  const self = members.find((member) => member.self)?.overlay;
  await round(shutDown, (overlay) => overlay !== self);
  await round(shutDown, (overlay) => overlay === self);
  return results;
}

function isUp(member: NodeView): boolean {
  return isLiving(member) || member.state === 'incompatible';
}

function verdict(losses: readonly string[], isAccepted: boolean): Partial<PowerResult> {
  return isAccepted ? { losses } : { losses, error: `it would lose ${losses.join(', and ')}` };
}

/** What a boot needs can still be provided while a node is off, so `off` warns only about waking it. */
function warningsOf(risks: readonly Risk[], action: PowerAction, isServing: boolean): string[] {
  return risks
    .filter((risk) => (risk === 'wake') === (action === 'off') && !(risk === 'serve' && isServing))
    .map((risk) => WARNINGS[risk]);
}
