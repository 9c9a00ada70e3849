// Finds out whether detached work has a member to wait for, and whether one is there now.
import { is32Bit } from '../../../common/model/cpu/architecture.ts';
import { sameCpuObstacle } from '../../../common/model/cpu/same-cpu.ts';
import { nodesCalled } from '../../../common/model/member/find-node.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { maxJobMemoryMB } from '../../../common/model/member/memory-reserve.ts';
import { agentClient } from '../../client/agent-client.ts';

/** All waiting jobs share one answer for this long, because the agent asks every member for it. */
const CACHE_MS = 4000;

/** Whether one of the members could run a job with these options of `plumpos run`, if it were up, open and idle. */
export function hasFittingMember(members: readonly NodeView[], runOptions: readonly string[]): boolean {
  const valueOf = (name: string) =>
    runOptions.find((option) => option.startsWith(`--${name}=`))?.slice(name.length + 3);
  const named = (option: string) =>
    valueOf(option)
      ?.split(',')
      .flatMap((name) => nodesCalled(members, name));
  const [only = members, not = []] = [named('only'), named('not')];
  const [, digits = 0, unit = ''] = /^(\d+)(.?)$/.exec(valueOf('mem')?.toUpperCase() ?? '') ?? [];
  const bytes = Number(digits) * 1024 ** ['', 'K', 'M', 'G', 'T'].indexOf(unit);
  const home = members.find(({ self }) => self);
  return only.some(
    (member) =>
      !not.includes(member) &&
      (member.self || !runOptions.includes('--home')) &&
      member.cpus >= (Number(valueOf('cores')) || 1) &&
      maxJobMemoryMB(member.memoryMB) * 2 ** 20 >= bytes &&
      (!is32Bit(member) || valueOf('needs') !== undefined) &&
      (!runOptions.includes('--same-cpu') || sameCpuObstacle(home, member) === undefined),
  );
}

/** Each refusal leaves a record in the history, so a waiting job is submitted again only when it has a chance. */
export class OpenMembers {
  #members: Promise<readonly NodeView[]> = Promise.resolve([]);
  #askedAt = Number.NEGATIVE_INFINITY;

  async canTake(runOptions: readonly string[]): Promise<boolean> {
    if (performance.now() - this.#askedAt > CACHE_MS) {
      this.#askedAt = performance.now();
      this.#members = openMembers().catch(() => []);
    }
    return hasFittingMember(await this.#members, runOptions);
  }
}

async function openMembers(): Promise<NodeView[]> {
  const agent = agentClient();
  const [members, places] = await Promise.all([agent.nodes(), agent.jobs.places()]);
  const open = new Set(places.flatMap(({ overlay, closed }) => (closed === undefined ? [overlay] : [])));
  return members.filter(({ self, overlay }) => self || open.has(overlay));
}
