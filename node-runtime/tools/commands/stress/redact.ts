// Removes what a public bug report should not contain from the messages that `plumpos stress` quotes.
import type { RunAs } from '../who-runs.ts';
import type { StressMember } from './plan.ts';
import { SECRET } from '../../../common/model/member/report-fields.ts';

const ADDRESS = /\b(?:\d{1,3}\.){3}\d{1,3}\b|\b[\da-f]{1,4}(?::[\da-f]{0,4}){3,7}\b/gi;

/** A member's overlay address becomes its name. */
export function redact(text: string, members: readonly Pick<StressMember, 'name' | 'overlay'>[], as: RunAs): string {
  const names = new Map(members.map(({ overlay, name }) => [overlay, name]));
  const user = typeof as === 'object' ? as.user : process.env['USER'];
  const withoutUser = text.replace(/[\w-]+(?:\.[\w-]+)*/g, (word) => (word === user ? '[user]' : word));
  return withoutUser.replace(SECRET, '[secret]').replace(ADDRESS, (address) => names.get(address) ?? '[address]');
}
