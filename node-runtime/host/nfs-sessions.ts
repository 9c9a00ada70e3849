// Keeps a home's files mounted between the jobs of one user, so that the next job finds the NFS client and its caches.
import type { Clock } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { KeyedSerialQueue } from '../base/serial-queue.ts';
import { CACHED_DIRECTORY, isWithin } from '../job/core/home-mounts.ts';
import type { ShimRecord } from '../linux/shim.ts';
import { type JobSpec, type JobUser, type NfsAccess, userKey } from '../model/job-spec.ts';
import { type JobMount, mountRecord } from './core/job-mounts.ts';
import { coveredDirectories, holdsAll, type SessionMounts, sessionMounts } from './core/session-mounts.ts';
import type { NfsClientIdLock } from './linux/nfs-client-id-lock.ts';
import type { SessionProcess } from './linux/session-process.ts';

export interface NfsSessionsDeps {
  /** The overlay address of this member. */
  readonly self: string;
  /** The file of the overlay's network namespace. */
  readonly namespaceFile: string;
  readonly identifiers: Pick<NfsClientIdLock, 'use'>;
  start(records: readonly ShimRecord[]): SessionProcess;
  /** Returns the cgroups of this user's guests from that home. */
  cgroupsOf(home: string, user: JobUser): readonly string[];
  readonly clock: Clock;
}

/** An open session. Its mounts can be cloned until this is disposed. */
export interface OpenSession extends SessionMounts, Disposable {
  readonly launch: SessionProcess['launch'];
}

interface Session extends SessionMounts {
  readonly home: string;
  readonly user: JobUser;
  readonly process: SessionProcess;
  nfs: NfsAccess;
  /** The number of launches and restores that have yet to clone the mounts. */
  users: number;
  idleTimer?: Disposable;
}

/** Home closes a session when its linger ends. If that request is lost, the host does so this much later. */
const IDLE_MARGIN_MS = 5000;
/** A little more than the mount option `actimeo`. */
const CACHE_EXPIRY_MS = 1050;
/** Homes are not trusted, and one could name any number of users. Closing a session does not affect its jobs. */
const MAX_SESSIONS = 64;
/** An unmount waits for home, which may not answer. */
const UNMOUNT_TIMEOUT_MS = 10_000;

/** There is at most one session for each home and user. Two users never share one. */
export class NfsSessions implements AsyncDisposable {
  readonly #deps: NfsSessionsDeps;
  readonly #sessions = new Map<string, Session>();
  /** The sessions that were closed, and whose processes have not exited yet. */
  readonly #closing = new Set<Session>();
  readonly #opening = new KeyedSerialQueue();

  constructor(deps: NfsSessionsDeps) {
    this.#deps = deps;
  }

  /**
   * Mounts home's files for a job, unless its user's session has them, and makes earlier changes at home visible. The
   * session stays open after the result is disposed, so a migration's target can also call this before the job is
   * frozen. Returns undefined for a job without NFS.
   * @throws PlumpError PLUMP_REFUSED if the files cannot be mounted
   */
  async open(home: string, spec: JobSpec): Promise<OpenSession | undefined> {
    const { nfs, user } = spec;
    if (nfs === undefined || nfs.volumes !== undefined) return undefined;
    const key = userKey(home, user);
    const wanted = sessionMounts(spec, { home, self: this.#deps.self });
    const session = await this.#opening.run(key, async () => {
      const found = this.#reusable(key, nfs, wanted) ?? (await this.#mount(home, spec, nfs, wanted));
      found.nfs = nfs;
      found.users++;
      return found;
    });
    await this.#refresh(session, spec);
    const { namespace, mounts } = session;
    const release = () => {
      session.users--;
      if (!this.#closing.has(session)) this.#closeWhenIdle(key, session);
      else if (session.users === 0) session.process.stop();
    };
    return { namespace, mounts, launch: session.process.launch, [Symbol.dispose]: release };
  }

  /** Restarts the idle time of a session, because one of its jobs has ended. */
  touch(home: string, user: JobUser): void {
    const key = userKey(home, user);
    const session = this.#sessions.get(key);
    if (session !== undefined) this.#closeWhenIdle(key, session);
  }

  /**
   * Unmounts the files. Running jobs keep their clones.
   * @throws PlumpError PLUMP_TIMEOUT if the unmount still waits for home. The call can then be repeated.
   */
  async close(home: string, user: JobUser): Promise<void> {
    const key = userKey(home, user);
    this.#retire(key);
    if (!(await this.#exits((session) => userKey(session.home, session.user) === key)))
      throw new PlumpError('PLUMP_TIMEOUT', `unmounting the files of user ${user.uid} timed out: home does not answer`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const key of this.#sessions.keys()) this.#retire(key);
    await this.#exits(() => true);
  }

  /**
   * A refresh waits for the pending writes of the user's other jobs, which can take minutes. The job goes ahead without
   * it once everything that was cached has expired. A job that works below /usr needs fresh names there too.
   */
  async #refresh({ home, user, process }: Session, { cwd }: JobSpec): Promise<void> {
    const fresh = Promise.withResolvers<void>();
    using _timer = this.#deps.clock.after(CACHE_EXPIRY_MS, fresh.resolve);
    const refreshed = process.refresh(this.#deps.cgroupsOf(home, user), isWithin(cwd, CACHED_DIRECTORY));
    void refreshed.then((done) => done && fresh.resolve());
    await fresh.promise;
  }

  /** A new identifier means that home has fenced this host since, and new fsids that it exports other file systems. */
  #reusable(key: string, { identifier, fsids }: NfsAccess, wanted: readonly JobMount[]): Session | undefined {
    const session = this.#sessions.get(key);
    const isCurrent = session?.nfs.identifier === identifier && session.nfs.fsids === fsids;
    return isCurrent && holdsAll(session.mounts, wanted) ? session : undefined;
  }

  async #mount(home: string, spec: JobSpec, nfs: NfsAccess, mounts: readonly JobMount[]): Promise<Session> {
    const { user } = spec;
    const key = userKey(home, user);
    // The kernel would reuse the fenced session's NFS client, with its old identifier, for as long as that exists.
    if (this.#sessions.get(key)?.nfs.identifier !== nfs.identifier) await this.close(home, user).catch(() => {});
    const session = await this.#deps.identifiers.use(nfs.identifier, async (): Promise<Session> => {
      const process = this.#deps.start([
        ['overlayns', this.#deps.namespaceFile],
        ['uid', String(user.uid)],
        ['gid', String(user.gid)],
        ...user.groups.map((group) => ['group', String(group)] as const),
        ...mounts.map((mount) => ['mount', mountRecord(mount)] as const),
        ...coveredDirectories(spec).map((path) => ['arg', path] as const),
      ]);
      return { home, user, nfs, mounts, process, users: 0, namespace: await process.mounted };
    });
    this.#retire(key);
    this.#sessions.set(key, session);
    for (const oldest of [...this.#sessions.keys()].slice(0, -MAX_SESSIONS)) this.#retire(oldest);
    void session.process.exited.then(() => this.#forget(key, session));
    return session;
  }

  #forget(key: string, session: Session): void {
    if (this.#sessions.get(key) === session) this.#retire(key);
    this.#closing.delete(session);
  }

  #retire(key: string): void {
    const session = this.#sessions.get(key);
    if (session === undefined) return;
    this.#sessions.delete(key);
    this.#closing.add(session);
    session.idleTimer?.[Symbol.dispose]();
    if (session.users === 0) session.process.stop();
  }

  #closeWhenIdle(key: string, session: Session): void {
    if (this.#sessions.get(key) !== session) return;
    session.idleTimer?.[Symbol.dispose]();
    session.idleTimer = this.#deps.clock.after((session.nfs.lingerMs ?? 0) + IDLE_MARGIN_MS, () => {
      if (session.users > 0 || this.#deps.cgroupsOf(session.home, session.user).length > 0)
        this.#closeWhenIdle(key, session);
      else this.#retire(key);
    });
  }

  /** Waits for the selected closed sessions. Returns false after the timeout. */
  async #exits(isSelected: (session: Session) => boolean): Promise<boolean> {
    const exits = [...this.#closing].filter(isSelected).map(({ process }) => process.exited);
    if (exits.length === 0) return true;
    const timedOut = Promise.withResolvers<boolean>();
    using _timer = this.#deps.clock.after(UNMOUNT_TIMEOUT_MS, () => timedOut.resolve(false));
    return await Promise.race([Promise.all(exits).then(() => true), timedOut.promise]);
  }
}
