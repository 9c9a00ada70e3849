// Looks up a user's account. A job cannot reach a directory service, such as LDAP or sssd, so it gets the answers.
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import { readBytes } from '../../system/linux/files/read-text.ts';
import { type HomeMount, type JobUser, MAX_TEXT_BYTES, userKey } from '../../common/model/job/job-spec.ts';
import { EntryCache } from './entry-cache.ts';
import { entriesOf, type Entry } from './linux/getent.ts';

export interface Account {
  readonly home: string | undefined;
  /** /etc/passwd and /etc/group, if the user or one of her groups is missing from them. */
  readonly texts: readonly HomeMount[];
}

interface AccountFile {
  readonly text: string;
  readonly entries: readonly Entry[];
}

const [ID_FIELD, MEMBERS_FIELD, HOME_FIELD] = [2, 3, 5];
const MAX_MEMBERS = 256;
/** For the user's own entry, and separately for her groups. */
const OWN_TIMEOUT_MS = 5000;
/** A job waits only briefly for the members of her groups. Their lookup goes on for later jobs. */
const [MEMBERS_WAIT_MS, MEMBERS_TIMEOUT_MS] = [500, 30_000];

export class Accounts {
  readonly #clock: Clock;
  /** Users by uid. The members are looked up by name, and share neither a lookup nor a timeout with them. */
  readonly #users: EntryCache;
  readonly #members: EntryCache;
  readonly #groups: EntryCache;
  /** One wait for each user whose members are being looked up. */
  readonly #waits = new Map<string, Promise<void>>();

  /** The entries of /etc/passwd and /etc/group, with the texts from which they were parsed. */
  readonly #parsed = new Map<string, AccountFile>();

  constructor(clock: Clock, log: Pick<Log, 'warn'>) {
    this.#clock = clock;
    this.#users = new EntryCache('passwd', clock, log);
    this.#members = new EntryCache('passwd', clock, log);
    this.#groups = new EntryCache('group', clock, log);
  }

  async of(user: JobUser): Promise<Account> {
    const [passwd, group] = [this.#read('/etc/passwd'), this.#read('/etc/group')];
    const gids = missing(group, [user.gid, ...user.groups]);
    const local = passwd.entries.find((entry) => entry[ID_FIELD] === `${user.uid}`);
    if (local !== undefined && gids.length === 0) return { home: local[HOME_FIELD], texts: [] };
    const groupsFound = this.#groups.refresh(gids, OWN_TIMEOUT_MS);
    const own = local ?? (await this.#ownEntry(`${user.uid}`));
    await groupsFound;
    const found = this.#groups.known(gids);
    const users = [...(own === undefined ? [] : [own]), ...(await this.#membersOf(user, found))];
    const groups = withKnownMembers(found, users);
    const texts = [...extended('/etc/passwd', passwd, users), ...extended('/etc/group', group, groups)];
    return { home: own?.[HOME_FIELD], texts };
  }

  #read(path: string): AccountFile {
    const [text, before] = [readBytes(path), this.#parsed.get(path)];
    const file = before?.text === text ? before : { text, entries: entriesOf(text) };
    this.#parsed.set(path, file);
    return file;
  }

  async #ownEntry(uid: string): Promise<Entry | undefined> {
    await this.#users.refresh([uid], OWN_TIMEOUT_MS);
    const [entry] = this.#users.known([uid]);
    // getent also calls a user unknown when the service is down, so her next job asks again.
    if (entry === undefined) this.#users.forget(uid);
    return entry;
  }

  /** The members of the user's groups own most of the other files that she sees. */
  async #membersOf(user: JobUser, groups: readonly Entry[]): Promise<Entry[]> {
    const [key, names] = [userKey('', user), [...new Set(groups.flatMap(membersOf))].slice(0, MAX_MEMBERS)];
    if (!this.#waits.has(key)) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = this.#clock.after(MEMBERS_WAIT_MS, resolve);
      this.#waits.set(key, promise);
      void this.#members.refresh(names, MEMBERS_TIMEOUT_MS).then(() => {
        timer[Symbol.dispose]();
        this.#waits.delete(key);
        resolve();
      });
    }
    await this.#waits.get(key);
    return this.#members.known(names);
  }
}

function withKnownMembers(groups: readonly Entry[], users: readonly Entry[]): Entry[] {
  const names = new Set(users.map(([name]) => name));
  return groups.map((group) => {
    const known = membersOf(group).filter((name) => names.has(name));
    return [...group.slice(0, MEMBERS_FIELD), known.join()];
  });
}

function membersOf(group: Entry): string[] {
  return group[MEMBERS_FIELD]?.split(',').filter(Boolean) ?? [];
}

function missing({ entries }: AccountFile, ids: readonly (number | string)[]): string[] {
  return [...new Set(ids.map(String))].filter((id) => !entries.some((entry) => entry[ID_FIELD] === id));
}

function extended(path: string, before: AccountFile, found: readonly Entry[]): HomeMount[] {
  const ids = missing(
    before,
    found.map((entry) => entry[ID_FIELD] ?? ''),
  );
  const lines = ids.map((id) => found.find((entry) => entry[ID_FIELD] === id)?.join(':'));
  const text = `${before.text.trimEnd()}\n${lines.join('\n')}\n`;
  return lines.length === 0 || text.length > MAX_TEXT_BYTES ? [] : [{ path, readOnly: true, noexec: true, text }];
}
