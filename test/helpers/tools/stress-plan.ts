// Members and plans for the tests of `plumpos stress`.
import { planStress, type StressPlan } from '#runtime/tools/commands/stress/plan.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';

/** A living node with one CPU. Number 1 is the member on which the command runs. */
export function stressNode(number: number, more: Partial<NodeView> = {}): NodeView {
  const facts = { cpus: 1, speed: 10_000, memoryMB: 512, freeMB: 64, image: '7.0', kernel: '6.12', criu: '4.1.1' };
  const names = { name: `n${number}`, number, overlay: `fd00:1:2:3::${number}`, addresses: [`10.77.0.${number}`] };
  return { ...facts, ...names, kind: 'node', abi: 'amd64', state: 'alive', self: number === 1, ...more } as NodeView;
}

export function stressPlan(...nodes: readonly NodeView[]): StressPlan {
  return planStress(nodes, [], 200);
}
