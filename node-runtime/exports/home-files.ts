// Grants, suspends and revokes the access of hosts to the home's files.
import { hash, randomBytes } from 'node:crypto';
import { type Decoded, choice, integer, list, object, text, bytes } from '../base/decoder.ts';
import { messageOf, PlumpError } from '../base/errors.ts';
import { SerialQueue } from '../base/serial-queue.ts';
import type { ChosenMounts } from '../job/core/home-mounts.ts';
import type { GrantedAccess } from '../model/guest-ops.ts';
import { type HomeMount, type JobUser, MAX_MOUNTS } from '../model/job-spec.ts';
import { NFS_PORTS } from '../model/ports.ts';
import type { NetworkNamespace } from '../linux/netns.ts';
import type { Nfsd } from './linux/nfsd.ts';
import {
  addressLine,
  allowLines,
  type CacheLine,
  flushExports,
  pseudoRootLines,
  refuseLines,
  writeCaches,
} from './linux/rpc-caches.ts';
import type { OverlayFirewall } from '../overlay/linux/overlay-firewall.ts';
import { saveState, readState } from '../linux/state-file.ts';
import { type ExportTree, rootOf, type UserTree } from './export-tree.ts';
import { fatesOf } from './mount-fates.ts';

const decodeFiles = object({
  users: list(
    object({
      slot: integer(1, 10_000),
      port: integer(1, 65_535),
      uid: integer(),
      gid: integer(),
      groups: list(integer()),
      paths: list(bytes(4096)),
    }),
  ),
  grants: list(
    object({ member: text(), slot: integer(1), identifier: text(), state: choice('open', 'held', 'fenced', 'closed') }),
  ),
});
type Files = Decoded<typeof decodeFiles>;
type User = { -readonly [K in keyof Files['users'][number]]: Files['users'][number][K] } & UserTree;
type Grant = { -readonly [K in keyof Files['grants'][number]]: Files['grants'][number][K] };

export interface HomeFilesDeps {
  readonly namespace: NetworkNamespace;
  readonly nfsd: Nfsd;
  readonly tree: ExportTree;
  readonly gate: OverlayFirewall;
  /** The overlay address of this member. */
  readonly self: string;
  /** Lasts until the next boot, so that a restarted agent can continue. */
  readonly stateFile: string;
  /** Selects the mounts that the user can reach. A host must not see more than the user's programs see at home. */
  passable(user: JobUser, mounts: readonly HomeMount[]): Promise<readonly HomeMount[]>;
  /** Starts the NFS server's helper processes. It is called before the first server thread starts. */
  helpers(): void;
}

/**
 * Each user has one NFS listener, which is open to a member while that member hosts a job of the user. The server starts
 * with the first grant. Requests run one at a time.
 */
export class HomeFiles {
  readonly #deps: HomeFilesDeps;
  readonly #queue = new SerialQueue();
  readonly #users: User[];
  readonly #grants: Grant[];
  /** What each open grant covers. A repeated request for the same mounts changes nothing in the kernel. */
  readonly #covered = new WeakMap<Grant, { mounts: ChosenMounts; wanted: string; access: GrantedAccess }>();

  constructor(deps: HomeFilesDeps) {
    this.#deps = deps;
    const saved = deps.nfsd.running ? readState(deps.stateFile, decodeFiles) : undefined;
    this.#users = saved?.users.map((item) => ({ ...item })) ?? [];
    this.#grants = saved?.grants.map((item) => ({ ...item })) ?? [];
    if (deps.nfsd.running) deps.helpers();
  }

  /** Gives a member access to the home's files with this user's rights. */
  grant(member: string, user: JobUser): Promise<GrantedAccess> {
    return this.#queue.run(async () => {
      if (user.uid === 0) throw new PlumpError('PLUMP_REFUSED', "root's programs stay at home");
      const isRunning = this.#deps.nfsd.running;
      if (!isRunning) await this.#prepareServer();
      const mounts = this.#deps.tree.homeMounts();
      const wanted = await this.#deps.passable(user, mounts.followed);
      const entry = this.#userOf(user) ?? (await this.#addUser(user));
      if (!isRunning) this.#deps.nfsd.serve();
      const grant = this.#grantOf(member, entry) ?? this.#addGrant(member, entry);
      const covered = this.#covered.get(grant);
      const paths = wanted.map(({ path }) => path).join('\0');
      if (grant.state === 'open' && covered?.mounts === mounts && covered.wanted === paths) return covered.access;
      this.#covered.delete(grant);
      const access = { ...(await this.#open(entry, grant, wanted)), fateOf: fatesOf(wanted, mounts.unfollowed) };
      this.#covered.set(grant, { mounts, wanted: paths, access });
      return access;
    });
  }

  async #open(entry: User, grant: Grant, wanted: readonly HomeMount[]): Promise<Omit<GrantedAccess, 'fateOf'>> {
    const { tree, gate } = this.#deps;
    const { member } = grant;
    // The server must treat a client that returns after a fence as a new client.
    if (grant.state === 'fenced' || grant.state === 'closed') grant.identifier = newIdentifier(grant);
    const directories = tree.follow(entry, wanted);
    this.#write([
      addressLine(member),
      ...pseudoRootLines(member, tree.directory),
      ...directories.flatMap((directory) => allowLines(member, directory)),
    ]);
    grant.state = 'open';
    this.#save();
    await gate.openNfs(member, entry.port);
    return {
      port: entry.port,
      root: rootOf(entry),
      identifier: grant.identifier,
      fsids: directories.map(({ fsid }) => fsid).join(),
      isCurrent: () => tree.isMounted(entry),
    };
  }

  /** Lists the members and users that have not been revoked. */
  grants(): { readonly member: string; readonly user: JobUser }[] {
    return this.#users.flatMap(({ slot, uid, gid, groups }) =>
      this.#grants.filter((grant) => grant.slot === slot).map(({ member }) => ({ member, user: { uid, gid, groups } })),
    );
  }

  /** Closes the port, so that file access blocks until the next grant. */
  hold(member: string, user: JobUser): Promise<void> {
    return this.#change(member, user, async (entry, grant) => {
      if (grant.state !== 'open') return;
      await this.#deps.gate.closeNfs(member, entry.port);
      grant.state = 'held';
    });
  }

  /**
   * Stops all writes and frees the member's locks: first the exports are refused, then the client is expired. The port
   * is opened last, so that tasks that wait for a reply get an error and can exit.
   */
  fence(member: string, user: JobUser): Promise<void> {
    return this.#change(member, user, (entry, grant) => this.#fence(member, entry, grant));
  }

  /** Fences the member, then closes the port. */
  revoke(member: string, user: JobUser): Promise<void> {
    return this.#change(member, user, async (entry, grant) => {
      // A grant in the state 'closed' was never opened.
      if (grant.state === 'open' || grant.state === 'held') await this.#fence(member, entry, grant);
      if (grant.state !== 'closed') await this.#deps.gate.closeNfs(member, entry.port);
      // The client may have registered again in order to unmount.
      await this.#deps.nfsd.expireClients(identifierPrefix(grant));
      // The record can go, because the next grant gets a new identifier.
      this.#grants.splice(this.#grants.indexOf(grant), 1);
      const hasOtherGrants = this.#grants.some(({ slot }) => slot === entry.slot);
      if (!hasOtherGrants && entry.paths.length > MAX_MOUNTS / 2) {
        // No host has a file of this user open, so the user's mount indexes can be reused.
        this.#deps.tree.unbind(entry);
        entry.paths = [];
      }
    });
  }

  /**
   * Flushes the kernel's export caches, which keep every exported disk busy, and removes the binds. This is safe only
   * when no grant is in use, because a flush makes open files permanently stale. The next grant rebuilds the tree.
   */
  #releaseDisks(): void {
    this.#deps.namespace.run(flushExports);
    this.#deps.tree.unbind();
    for (const user of this.#users) user.paths = [];
  }

  async #fence(member: string, entry: User, grant: Grant): Promise<void> {
    this.#write(this.#deps.tree.all(entry).flatMap((directory) => refuseLines(member, directory)));
    await this.#deps.nfsd.expireClients(identifierPrefix(grant));
    grant.state = 'fenced';
    await this.#deps.gate.openNfs(member, entry.port);
  }

  #change(member: string, user: JobUser, change: (entry: User, grant: Grant) => Promise<void>): Promise<void> {
    return this.#queue.run(async () => {
      const entry = this.#userOf(user);
      const grant = entry && this.#grantOf(member, entry);
      if (!entry || !grant) return;
      await change(entry, grant);
      // A fenced grant needs no cache entries, because a request that misses the caches is refused.
      if (this.#grants.every(({ state }) => state === 'fenced')) this.#releaseDisks();
      this.#save();
    });
  }

  async #prepareServer(): Promise<void> {
    const { nfsd, tree, helpers } = this.#deps;
    tree.remove();
    tree.prepare();
    await nfsd.prepare();
    helpers();
    this.#users.length = 0;
    this.#grants.length = 0;
  }

  async #addUser({ uid, gid, groups }: JobUser): Promise<User> {
    let slot = Math.max(0, ...this.#users.map((item) => item.slot)) + 1;
    let port = NFS_PORTS.first + slot - 1;
    for (; ; slot++, port++) {
      if (port > NFS_PORTS.last) throw new PlumpError('PLUMP_REFUSED', 'no NFS port is left for another user');
      try {
        await this.#deps.nfsd.listen({ port, address: this.#deps.self, uid, gid, groups });
        break;
      } catch (error) {
        // A killed agent may have created this listener without recording it.
        if (!/in use/i.test(messageOf(error))) throw error;
      }
    }
    const user: User = { slot, port, uid, gid, groups, paths: [] };
    this.#users.push(user);
    return user;
  }

  #addGrant(member: string, { slot }: User): Grant {
    const grant: Grant = { member, slot, identifier: newIdentifier({ member, slot }), state: 'closed' };
    this.#grants.push(grant);
    return grant;
  }

  /** A listener's groups are fixed, so the same uid with other groups counts as another user. */
  #userOf({ uid, gid, groups }: JobUser): User | undefined {
    const sorted = (ids: readonly number[]) => String(ids.toSorted((a, b) => a - b));
    const same = (item: User) => sorted(item.groups) === sorted(groups);
    return this.#users.find((item) => item.uid === uid && item.gid === gid && same(item));
  }

  #grantOf(member: string, { slot }: User): Grant | undefined {
    return this.#grants.find((item) => item.member === member && item.slot === slot);
  }

  #write(entries: readonly CacheLine[]): void {
    this.#deps.namespace.run(() => writeCaches(entries));
  }

  #save(): void {
    saveState(this.#deps.stateFile, { users: this.#users, grants: this.#grants } satisfies Files);
  }
}

/** The identifier is random, because another NFS client with the same one could destroy this client's state. */
function newIdentifier(grant: Pick<Grant, 'member' | 'slot'>): string {
  return identifierPrefix(grant) + randomBytes(16).toString('hex');
}

/** A host's kernel keeps an older identifier while an old mount exists, so a fence expires all with this prefix. */
function identifierPrefix({ member, slot }: Pick<Grant, 'member' | 'slot'>): string {
  return `plumpos-${hash('sha256', member).slice(0, 16)}-${slot}-`;
}
