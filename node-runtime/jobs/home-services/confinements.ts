// Stores each user's list of `plumpos confine`, her exceptions to the default rules, and the rules that her jobs have been started with.
import { hash } from 'node:crypto';
import { chownSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { bytesOf, textOf } from '../../common/base/byte-text.ts';
import { inodeIdOf } from '../job/linux/mount-identity.ts';
import { bytes, choice, type Decoded, integer, list, object, text } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { writeError } from '../../common/base/write-error.ts';
import {
  type Confinement,
  decodeConfinement,
  decodeExceptions,
  type Exceptions,
} from '../../common/model/job/confinement.ts';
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
  type RuleKind,
  ruleOf,
  rulesOf,
  sourceOf,
} from './core/grant-rules.ts';

const VERSION = 1;
/** The format of confined/UID.json. */
const decodeFile = object({ version: integer(VERSION, VERSION), list: decodeConfinement });
/** The format of confined/UID.defaults.json. */
const decodeDefaultsFile = object({ version: integer(VERSION, VERSION), list: decodeExceptions });
const NO_EXCEPTIONS: Exceptions = { allow: [], hide: [] };

const decodeGrant = object({
  /** The digest of the lists from which the rules were made. */
  lists: text(),
  home: text(),
  rules: list(object({ kind: choice(...(Object.keys(RULE_LETTERS) as [RuleKind, ...RuleKind[]])), path: bytes(8192) })),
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
  readonly #exceptions = new Map<number, Exceptions | undefined>();
  /** The batches that have started a confined job, by their PIDs. One can be without jobs for any time. */
  readonly #batches = new Map<number, { readonly uid: number; readonly start: string | undefined }>();
  /** Each start and end of a job needs its grant several times. */
  #last: { readonly digest: string; readonly grant: Grant } | undefined;

  constructor(deps: ConfinementsDeps) {
    this.#deps = deps;
  }

  /** Returns undefined unless the user is confined. @throws PlumpError PLUMP_CONFIG if her list is damaged */
  listOf(uid: number): Confinement | undefined {
    if (!this.#lists.has(uid)) this.#lists.set(uid, readList(this.#fileOf(uid), decodeFile));
    return this.#lists.get(uid);
  }

  /** @throws PlumpError PLUMP_CONFIG if they are damaged */
  exceptionsOf(uid: number): Exceptions {
    if (!this.#exceptions.has(uid))
      this.#exceptions.set(uid, readList(this.#fileOf(uid, '.defaults'), decodeDefaultsFile));
    return this.#exceptions.get(uid) ?? NO_EXCEPTIONS;
  }

  /** @throws PlumpError PLUMP_DISK */
  save(uid: number, next: Confinement | undefined): void {
    this.#lists.delete(uid);
    this.#write(this.#fileOf(uid), next);
  }

  /** @throws PlumpError PLUMP_DISK */
  saveExceptions(uid: number, next: Exceptions | undefined): void {
    this.#exceptions.delete(uid);
    this.#write(this.#fileOf(uid, '.defaults'), next);
  }

  #write(file: string, next: Confinement | Exceptions | undefined): void {
    try {
      mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
      if (next === undefined) rmSync(file, { force: true });
      else writeDurably(file, JSON.stringify({ version: VERSION, list: next }), 0o600);
      for (const directory of [path.dirname(file), this.#deps.stateDirectory]) flush(directory);
    } catch (cause) {
      throw writeError('your list', path.dirname(file), cause);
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
    return { ...user, grant: this.#store(digest, grant) };
  }

  /** Returns the digest by which a job's user names these default rules. */
  storeDefaults(uid: number, exceptions: Exceptions, home: string, rules: readonly Rule[]): string {
    const grant: Grant = { lists: digestOf(exceptions), home, rules };
    return this.#store(digestOf([uid, grant]), grant);
  }

  #store(digest: string, grant: Grant): string {
    if (digest === this.#last?.digest) return digest;
    const file = this.#grantFile(digest);
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    if (!existsSync(file)) saveState(file, grant);
    this.#last = { digest, grant };
    return digest;
  }

  /** Returns the rules of the user's list, or her default ones. @throws PlumpError PLUMP_REFUSED if they are gone */
  grantOf({ defaults, grant = defaults }: JobUser): Grant | undefined {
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
      const { lists } = this.grantOf(user) ?? {};
      if (listed !== undefined) return lists === this.#digestOfLists(user.uid, listed);
      return lists === undefined || lists === digestOf(this.exceptionsOf(user.uid));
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
  placeOf(user: JobUser, file: string): string | undefined {
    const grant = this.grantOf(user);
    if (grant === undefined) return file;
    const rule = file === path.resolve(file) ? ruleOf(grant.rules, file) : undefined;
    if (rule === undefined || rule.kind === 'hide') return undefined;
    return rule.kind === 'private' ? bytesOf(sourceOf(user.uid, rule)) + file.slice(rule.path.length) : file;
  }

  #digestOfLists(uid: number, listed: Confinement): string {
    return digestOf([listed, this.#deps.installedOf(uid)]);
  }

  #fileOf(uid: number, suffix = ''): string {
    return path.join(this.#deps.stateDirectory, 'confined', `${uid}${suffix}.json`);
  }

  #grantFile(digest: string): string {
    return path.join(this.#deps.run, 'grants', digest);
  }
}

function readList<List>(file: string, decode: (value: unknown, name: string) => { list: List }): List | undefined {
  try {
    return decode(JSON.parse(readFileSync(file, 'utf8')), file).list;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    const hint = "run 'plumpos confine --off', and list your paths again";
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
  return state === undefined ? '' : `${state.dev} ${inodeIdOf(state)}`;
}
