// Reads the notes that a user's file servers have left about one job (jobs/homefs/server/notes.c).
import { lstatSync, rmSync } from 'node:fs';
import path from 'node:path';
import { withoutControls } from '../../common/base/controls.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import type { Refusals } from '../../common/model/job/confinement.ts';
import type { Job } from '../job/core/job.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import type { Confinements } from './confinements.ts';
import { sharedDirectory } from './file-traffic.ts';
import { REFUSAL_KINDS, shown, wordDefaultRefusal, wordRefusal } from './refusals.ts';

const MAX_TEXTS_PER_KIND = 12;

/** The notes that any job can get. Each of these fails it. */
const UNREACHED: Readonly<Record<string, (file: string) => string>> = {
  mount: (mount) => `it used ${mount}, a mount that it does not get`,
  fifo: (fifo) => `the FIFO ${fifo} was also open on another PC`,
  listener: (socket) => `it tried to remove the socket ${socket}, on which a program on another PC listens`,
  client: (socket) => `a program at home needed its socket ${socket}`,
  mutex: (file) => `the mutex in ${file} does not keep other PCs out`,
  database: (note) => `${note.replace('\n', ' has kept the LMDB database of ')} open for a minute`,
  lock: (file) => `another program removed its lock ${file} while it held that`,
  pid: (pid) => `it uses process ${pid}, which cannot be shown on both of its PCs (the limit is 512 for each PC)`,
  kill: (pid) => `it sent SIGKILL to process ${pid} outside the job, which did not get that`,
  signal: (pid) => `it sent a signal to process ${pid} outside the job, which did not get that`,
};

/** A confined job uses the file server at home too, so staying there does not help it. */
function cureFor(kind: string, file: string, isConfined: boolean): string {
  const stay = 'run it with --home --nomig';
  if (kind === 'mount') return `${isConfined ? '' : `${stay}, or first: `}plumpos mounts --add ${shellWord(file)}`;
  if (kind === 'kill' && !isConfined) return `send SIGTERM, or ${stay}`;
  if (kind === 'mutex') return 'run all of its users on one member, with --only';
  if (kind === 'database' && isConfined) return 'close it there';
  return isConfined ? 'your jobs are confined, so run both programs in one job' : stay;
}

function textsOf(files: readonly string[], word: (bytes: string) => string | undefined): string[] {
  // The remedy for a directory also cures the files in it.
  const texts = files.toSorted((a, b) => a.length - b.length).flatMap((file) => word(file) ?? []);
  return [...new Set(texts)].slice(0, MAX_TEXTS_PER_KIND).map((text) => withoutControls(text, '?'));
}

export class Notes {
  readonly #run: string;
  readonly #confinements: Pick<Confinements, 'grantOf'> | undefined;

  /** @param run the agent's directory below /run */
  constructor(run: string, confinements: Pick<Confinements, 'grantOf'> | undefined) {
    this.#run = run;
    this.#confinements = confinements;
  }

  /** Returns a message if the job has been waiting for an LMDB database for some seconds. */
  waitOf({ id, spec: { user } }: Job): string | undefined {
    const note = `${this.#prefixOf(user.uid, id)}.waits`;
    const [file] = lstatSync(note, { throwIfNoEntry: false }) === undefined ? [] : readText(note).split('\0');
    return file
      ? withoutControls(
          `the job waits until no other PC has ${shown(file)} open (readers that open an LMDB database without its lock file, as with lock=False, run side by side)`,
          '?',
        )
      : undefined;
  }

  /**
   * Each text names one path, so that a batch can print it once.
   * @param isOver the notes are deleted, because the next job may have the same id
   */
  refusalsOf({ id, spec: { user, argv }, options }: Job, isOver: boolean): Refusals | undefined {
    const prefix = this.#prefixOf(user.uid, id);
    const mark = lstatSync(prefix, { throwIfNoEntry: false });
    if (mark === undefined) return undefined;
    const grant = this.#confinements?.grantOf(user);
    const filesOf = (kind: string): string[] => {
      const files = [...new Set(readText(`${prefix}.${kind}`).split('\0').slice(0, -1))];
      if (isOver && files.length > 0) rmSync(`${prefix}.${kind}`, { force: true });
      return files;
    };
    const cure = (kind: string, file: string): string => `(${cureFor(kind, shown(file), user.grant !== undefined)})`;
    const wordFor = user.grant === undefined ? wordDefaultRefusal : wordRefusal;
    const refusal = (kind: (typeof REFUSAL_KINDS)[number], file: string): string | undefined =>
      grant && wordFor(kind, file, { ...grant, uid: user.uid });
    // A file that programs only try is no longer optional if the command names it.
    const isNamed = (file: string): boolean =>
      argv.some((arg) => arg.includes(path.basename(file))) ||
      (options.namesHistory === true && file.endsWith('sh_history'));
    const optional = filesOf('optional');
    const named = textsOf(optional.filter(isNamed), (file) => refusal('read', file));
    const texts = [
      ...Object.entries(UNREACHED).flatMap(([kind, word]) =>
        textsOf(filesOf(kind), (file) => `the job fails, because ${word(shown(file))} ${cure(kind, file)}`),
      ),
      ...REFUSAL_KINDS.flatMap((kind) => textsOf(filesOf(kind), (file) => refusal(kind, file))),
      ...named,
    ];
    const hints = [
      ...textsOf(
        filesOf('socket'),
        (file) => `it cannot connect to the socket ${shown(file)} from another PC ${cure('socket', file)}`,
      ),
      ...textsOf(
        optional.filter((file) => !isNamed(file)),
        (file) => `other PCs may not use ${shown(file)} (plumpos confine --allow ${shellWord(shown(file))})`,
      ),
    ].map((cause) => `the job may have failed because ${cause}`);
    if (isOver) for (const file of [`${prefix}.waits`, prefix]) rmSync(file, { force: true });
    return { texts, hints, failsJob: mark.size > 0 || named.length > 0 };
  }

  #prefixOf(uid: number, id: string): string {
    return path.join(sharedDirectory(this.#run), `${uid}.refused`, id);
  }
}
