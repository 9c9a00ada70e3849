// Looks up a user's account. A job cannot reach a directory service, such as LDAP or sssd, so it gets the answers.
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

const [ID_FIELD, MEMBERS_FIELD, HOME_FIELD] = [2, 3, 5];
const MAX_MEMBERS = 256;
const CACHE_TTL_MS = 60_000;
const LOOKUP_TIMEOUT_MS = 5000;

export class Accounts {
  readonly #clock: Clock;
  readonly #lookups = new Map<
    string,
    { readonly atMs: number; readonly found: Promise<readonly [Entry[], Entry[]]> }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async of(user: JobUser): Promise<Account> {
    const [passwd, group] = [readBytes('/etc/passwd'), readBytes('/etc/group')];
    const [uids, gids] = [missing(passwd, [user.uid]), missing(group, [user.gid, ...user.groups])];
    const [users, groups] = uids.length + gids.length === 0 ? [[], []] : await this.#lookUp(user, gids);
    const own = [...entriesOf(passwd), ...users].find((entry) => entry[ID_FIELD] === `${user.uid}`);
    const texts = [...extended('/etc/passwd', passwd, users), ...extended('/etc/group', group, groups)];
    return { home: own?.[HOME_FIELD], texts };
  }

  /** Also finds the members of the user's groups, who own most of the other files that she sees. */
  #lookUp(user: JobUser, gids: readonly string[]): Promise<readonly [Entry[], Entry[]]> {
    const [key, atMs] = [userKey('', user), this.#clock.now()];
    for (const [other, lookup] of this.#lookups) if (atMs - lookup.atMs >= CACHE_TTL_MS) this.#lookups.delete(other);
    const find = async () => {
      const groups = await getent('group', gids);
      const members = new Set(groups.flatMap((entry) => entry[MEMBERS_FIELD]?.split(',').filter(Boolean) ?? []));
      const users = await getent('passwd', [`${user.uid}`, ...[...members].slice(0, MAX_MEMBERS)]);
      const names = new Set(users.map(([name]) => name));
      const known = (list = '') =>
        list
          .split(',')
          .filter((name) => names.has(name))
          .join();
      return [users, groups.map((entry) => [...entry.slice(0, MEMBERS_FIELD), known(entry[MEMBERS_FIELD])])] as [
        Entry[],
        Entry[],
      ];
    };
    if (!this.#lookups.has(key)) this.#lookups.set(key, { atMs, found: find() });
    return this.#lookups.get(key)?.found ?? find();
  }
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
  return entriesOf(Buffer.from(text).toString('latin1')).map(([name = '', , ...rest]) => [name, 'x', ...rest]);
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
