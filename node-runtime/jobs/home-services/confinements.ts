// Stores each user's list of `plumpos confine`, and the rules that her jobs have been started with.
import { hash } from 'node:crypto';
import { chownSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { bytesOf, textOf } from '../../common/base/byte-text.ts';
import { bytes, choice, type Decoded, integer, list, object, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { writeError } from '../../common/base/write-error.ts';
import { type Confinement, decodeConfinement } from '../../common/model/job/confinement.ts';
import type { JobUser } from '../../common/model/job/job-spec.ts';
import { flush, writeDurably } from '../../system/linux/files/durable.ts';
import { readState, saveState } from '../../system/linux/files/state-file.ts';
import { mountsAtLastChange, withoutJobMounts } from '../../system/linux/files/mount-table.ts';
import { processState } from '../../system/linux/process/process-state.ts';
import { checkListedDisks } from './core/listed-disks.ts';
import {
  checkList,
  type Owner,
  privateDirectoryOf,
  type Rule,
  RULE_LETTERS,
  ruleOf,
  rulesOf,
  sourceOf,
} from './core/grant-rules.ts';

const VERSION = 1;
/** The format of confined/UID.json. */
const decodeFile = object({ version: integer(VERSION, VERSION), list: decodeConfinement });

const decodeGrant = object({
  /** The digest of the lists from which the rules were made. */
  lists: text(),
  home: text(),
  rules: list(object({ kind: choice('write', 'read', 'system', 'private', 'hide'), path: bytes(8192) })),
});
export type Grant = Decoded<typeof decodeGrant>;

export interface ConfinementsDeps {
  readonly stateDirectory: string;
  /** The directory for state that lasts until the next boot. */
  readonly run: string;
  /** Returns the user's directories of installed software. */
  installedOf(uid: number): readonly string[];
}

const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 32);

/** The files are root's, so no job can change them. Whatever cannot be read is an error, and never means full rights. */
export class Confinements {
  readonly #deps: ConfinementsDeps;
  readonly #lists = new Map<number, Confinement | undefined>();
  /** The batches that have started a confined job, by their PIDs. One can be without jobs for any time. */
  readonly #batches = new Map<number, { readonly uid: number; readonly start: string | undefined }>();
  /** Each start and end of a job needs its grant several times. */
  #last: { readonly digest: string; readonly grant: Grant } | undefined;

  constructor(deps: ConfinementsDeps) {
    this.#deps = deps;
  }

  /** Returns undefined unless the user is confined. @throws PlumpError PLUMP_CONFIG if her list is damaged */
  listOf(uid: number): Confinement | undefined {
    if (!this.#lists.has(uid)) this.#lists.set(uid, readList(this.#fileOf(uid)));
    return this.#lists.get(uid);
  }

  /** @throws PlumpError PLUMP_DISK */
  save(uid: number, next: Confinement | undefined): void {
    const file = this.#fileOf(uid);
    try {
      mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      if (next === undefined) rmSync(file, { force: true });
      else writeDurably(file, JSON.stringify({ version: VERSION, list: next }), 0o600);
      for (const directory of [path.dirname(file), this.#deps.stateDirectory]) flush(directory);
    } catch (cause) {
      throw writeError('your list', path.dirname(file), cause);
    } finally {
      this.#lists.delete(uid);
    }
  }

  /**
   * Returns the user as her servers get her with this list. Mounts and Landlock hold on to inodes, so a directory that
   * is created anew gives another grant.
   */
  async confine(user: JobUser, listed: Confinement, owner: Owner, mountPoints: readonly string[]): Promise<JobUser> {
    checkList(listed, owner);
    const rules = rulesOf(listed, owner, this.#deps.installedOf(user.uid), mountPoints);
    const grant: Grant = { lists: this.#digestOfLists(user.uid, listed), home: owner.home, rules };
    const places = rules.flatMap((rule) =>
      rule.kind === 'system' ? [] : rule.kind === 'private' ? [makePrivate(user, rule), rule.path] : rule.path,
    );
    checkListedDisks(rules, withoutJobMounts(mountsAtLastChange()));
    const digest = digestOf([user.uid, grant, await Promise.all(places.map(identityOf))]);
    if (digest === this.#last?.digest) return { ...user, grant: digest };
    const file = this.#grantFile(digest);
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    if (!existsSync(file)) saveState(file, grant);
    this.#last = { digest, grant };
    return { ...user, grant: digest };
  }

  /** Returns undefined unless the user is confined. @throws PlumpError PLUMP_REFUSED if her rules are gone */
  grantOf({ grant }: JobUser): Grant | undefined {
    if (grant === undefined) return undefined;
    const stored = grant === this.#last?.digest ? this.#last.grant : readState(this.#grantFile(grant), decodeGrant);
    if (stored === undefined) throw new PlumpError('PLUMP_REFUSED', "the job's confinement is not known");
    return stored;
  }

  /** Returns the rules as the arguments of homefs. */
  argumentsOf(user: JobUser): string[] {
    const { rules = [] } = this.grantOf(user) ?? {};
    return rules.map(
      (rule) =>
        `${RULE_LETTERS[rule.kind]}:${rule.kind === 'private' ? sourceOf(user.uid, rule) : ''}:${textOf(rule.path)}`,
    );
  }

  /** Whether a new job of the user would get the same lists, or none like this one. */
  isCurrent(user: JobUser): boolean {
    try {
      const listed = this.listOf(user.uid);
      return this.grantOf(user)?.lists === (listed && this.#digestOfLists(user.uid, listed));
    } catch {
      return false;
    }
  }

  noteBatch(uid: number, pid: number): void {
    const start = processState(pid)?.start;
    if (this.#batches.get(pid)?.start === start) return;
    this.#forgetEndedBatches();
    this.#batches.set(pid, { uid, start });
  }

  /** Returns the PIDs of the user's running batches that have started a confined job. */
  batchesOf(uid: number): number[] {
    this.#forgetEndedBatches();
    return [...this.#batches].flatMap(([pid, batch]) => (batch.uid === uid ? pid : []));
  }

  #forgetEndedBatches(): void {
    for (const [pid, { start }] of this.#batches) if (processState(pid)?.start !== start) this.#batches.delete(pid);
  }

  /** Returns where home has a file that a host has named, or undefined if the job cannot have it. */
  placeOf(user: JobUser, file: string): { readonly path: string; readonly isListed: boolean } | undefined {
    const grant = this.grantOf(user);
    if (grant === undefined) return { path: file, isListed: true };
    const rule = file === path.resolve(file) ? ruleOf(grant.rules, file) : undefined;
    if (rule === undefined || rule.kind === 'hide') return undefined;
    const real = rule.kind === 'private' ? bytesOf(sourceOf(user.uid, rule)) + file.slice(rule.path.length) : file;
    return { path: real, isListed: rule.kind === 'write' };
  }

  #digestOfLists(uid: number, listed: Confinement): string {
    return digestOf([listed, this.#deps.installedOf(uid)]);
  }

  #fileOf(uid: number): string {
    return path.join(this.#deps.stateDirectory, 'confined', `${uid}.json`);
  }

  #grantFile(digest: string): string {
    return path.join(this.#deps.run, 'grants', digest);
  }
}

function readList(file: string): Confinement | undefined {
  try {
    return decodeFile(JSON.parse(readFileSync(file, 'utf8')), file).list;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    const hint = "run 'plumpos confine --off', and list your directories again";
    throw new PlumpError('PLUMP_CONFIG', `your list of 'plumpos confine' in ${file} cannot be read`, { hint, cause });
  }
}

/** The directory above it is root's, so the user's jobs cannot replace it with a link. */
function makePrivate({ uid, gid }: JobUser, rule: Rule): string {
  const directory = sourceOf(uid, rule);
  if (existsSync(directory)) return directory;
  mkdirSync(privateDirectoryOf(uid), { recursive: true, mode: 0o755 });
  mkdirSync(directory, { mode: 0o700 });
  chownSync(directory, uid, gid);
  return directory;
}

/** It is '' if the file is missing, or if FUSE or NFS locks root out. */
async function identityOf(file: string): Promise<string> {
  const state = await stat(Buffer.from(file, 'latin1'), { bigint: true }).catch(() => undefined);
  return state === undefined ? '' : `${state.dev} ${state.ino} ${state.birthtimeNs}`;
}
