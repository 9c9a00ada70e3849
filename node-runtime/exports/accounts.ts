// Looks up a user's account. A job cannot reach a directory service, such as LDAP or sssd, so it gets the answers.
import { bytesOf } from '../base/byte-text.ts';
import type { Clock } from '../base/clock.ts';
import { readBytes } from '../linux/read-text.ts';
import { runCommand } from '../linux/run-command.ts';
import { type HomeMount, type JobUser, MAX_TEXT_BYTES, userKey } from '../model/job-spec.ts';

export interface Account {
  readonly home: string | undefined;
  /** /etc/passwd and /etc/group, if the user or one of her groups is missing from them. */
  readonly texts: readonly HomeMount[];
}

/** The fields of a line in /etc/passwd or /etc/group. */
type Entry = readonly string[];

interface Entries {
  readonly users: readonly Entry[];
  readonly groups: readonly Entry[];
}

const [ID_FIELD, MEMBERS_FIELD, HOME_FIELD] = [2, 3, 5];
const MAX_MEMBERS = 256;
const CACHE_TTL_MS = 60_000;
const LOOKUP_TIMEOUT_MS = 5000;

export class Accounts {
  readonly #clock: Clock;
  readonly #lookups = new Map<string, { readonly atMs: number; readonly found: Promise<Entries> }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async of(user: JobUser): Promise<Account> {
    const [passwd, group] = [readBytes('/etc/passwd'), readBytes('/etc/group')];
    const gids = missing(group, [user.gid, ...user.groups]);
    const local = entriesOf(passwd).find((entry) => entry[ID_FIELD] === `${user.uid}`);
    if (local !== undefined && gids.length === 0) return { home: local[HOME_FIELD], texts: [] };
    const { users, groups } = await this.#cachedLookUp(user, gids);
    const own = local ?? users.find((entry) => entry[ID_FIELD] === `${user.uid}`);
    const texts = [...extended('/etc/passwd', passwd, users), ...extended('/etc/group', group, groups)];
    return { home: own?.[HOME_FIELD], texts };
  }

  #cachedLookUp(user: JobUser, gids: readonly string[]): Promise<Entries> {
    const [key, atMs] = [userKey('', user), this.#clock.now()];
    for (const [other, lookup] of this.#lookups) if (atMs - lookup.atMs >= CACHE_TTL_MS) this.#lookups.delete(other);
    const lookup = this.#lookups.get(key) ?? { atMs, found: lookUp(user.uid, gids) };
    this.#lookups.set(key, lookup);
    return lookup.found;
  }
}

/** Also finds the members of the user's groups, who own most of the other files that she sees. */
async function lookUp(uid: number, gids: readonly string[]): Promise<Entries> {
  const groups = await getent('group', gids);
  const members = new Set(groups.flatMap(membersOf));
  const users = await getent('passwd', [`${uid}`, ...[...members].slice(0, MAX_MEMBERS)]);
  const names = new Set(users.map(([name]) => name));
  const withKnownMembers = (group: Entry): Entry => {
    const known = membersOf(group).filter((name) => names.has(name));
    return [...group.slice(0, MEMBERS_FIELD), known.join()];
  };
  return { users, groups: groups.map(withKnownMembers) };
}

function membersOf(group: Entry): string[] {
  return group[MEMBERS_FIELD]?.split(',').filter(Boolean) ?? [];
}

function entriesOf(text: string): Entry[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [line.split(':')]));
}

function missing(text: string, ids: readonly (number | string)[]): string[] {
  const present = new Set(entriesOf(text).map((entry) => entry[ID_FIELD]));
  return [...new Set(ids.map(String))].filter((id) => !present.has(id));
}

/** getent fails if any key is unknown. Root may be told a password's hash, which a job must not get. */
async function getent(database: 'passwd' | 'group', keys: readonly string[]): Promise<Entry[]> {
  if (keys.length === 0) return [];
  const args = ['-c', 'getent -- "$@"; true', 'sh', database, ...keys];
  const text = await runCommand('sh', args, { timeoutMs: LOOKUP_TIMEOUT_MS }).catch(() => '');
  return entriesOf(bytesOf(text)).map(([name = '', , ...rest]) => [name, 'x', ...rest]);
}

function extended(path: string, before: string, found: readonly Entry[]): HomeMount[] {
  const ids = missing(
    before,
    found.map((entry) => entry[ID_FIELD] ?? ''),
  );
  const lines = ids.map((id) => found.find((entry) => entry[ID_FIELD] === id)?.join(':'));
  const text = `${before.trimEnd()}\n${lines.join('\n')}\n`;
  return lines.length === 0 || text.length > MAX_TEXT_BYTES ? [] : [{ path, readOnly: true, noexec: true, text }];
}
