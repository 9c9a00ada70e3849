// The `members` check of `plumpos status`.
import { durationText } from '../../common/base/duration.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { Check } from '../../common/model/member/status.ts';

const MAX_NAMED = 4;

/** Reports whether the other members answer. Members that left gracefully are not counted. */
export function membersCheck(views: readonly NodeView[]): Check {
  const check = (ok: boolean, text: string): Check => ({ name: 'members', ok, text });
  const others = views.filter(({ self, state }) => !self && state !== 'left');
  const answering = others.filter(({ state }) => state === 'alive');
  const incompatible = others.filter(({ state }) => state === 'incompatible');
  const silent = others.filter(({ state }) => state === 'suspect' || state === 'dead');
  if (others.length === 0) return check(true, 'no other member is known');
  if (answering.length > 0)
    return check(
      true,
      `${answering.length} of ${others.length} others answer${silent.length > 0 ? `, not ${named(silent)}` : ''}`,
    );
  const causes = 'this member is cut off (cable, switch), or they were switched off';
  if (silent.length > 0) return check(false, `nobody answers any more, not ${named(silent)}: ${causes}`);
  const advice = "boot all from one medium ('plumpos reboot --all'); on a head, join again from the new build";
  return check(false, `all other members run another version, ${named(incompatible)}: ${advice}`);
}

function named(members: readonly NodeView[]): string {
  const texts = members.map(({ name, state, image, silentMs }) => {
    const detail = state === 'incompatible' ? `image ${image || 'unknown'}` : `silent ${durationText(silentMs / 1000)}`;
    return `${name || '?'} (${detail})`;
  });
  return texts.length > MAX_NAMED ? `${texts.slice(0, MAX_NAMED).join(', ')} …` : texts.join(', ');
}
