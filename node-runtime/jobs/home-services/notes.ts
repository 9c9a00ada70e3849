// Reads the notes that a user's file servers have left about one job (jobs/homefs/server/notes.c).
import { lstatSync, rmSync } from 'node:fs';
import path from 'node:path';
import { withoutControls } from '../../common/base/controls.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import type { Refusals } from '../../common/model/job/confinement.ts';
import type { JobUser } from '../../common/model/job/job-spec.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import type { Confinements } from './confinements.ts';
import { sharedDirectory } from './file-traffic.ts';
import { REFUSAL_KINDS, shown, wordRefusal } from './refusals.ts';

const MAX_TEXTS_PER_KIND = 4;

/** The notes that any job can get. Each of these fails it. */
const UNREACHED: Readonly<Record<string, (file: string) => string>> = {
  mount: (mount) => `it used ${mount}, a mount that it does not get`,
  fifo: (fifo) => `the FIFO ${fifo} was also open on another PC`,
  listener: (socket) => `it tried to remove the socket ${socket}, on which a program on another PC listens`,
  client: (socket) => `a program at home needed its socket ${socket}`,
};

/** A confined job uses the file server at home too, so staying there does not help it. */
function cureFor(kind: string, file: string, isConfined: boolean): string {
  const stay = 'run it with --home --nomig';
  if (kind === 'mount') return `${isConfined ? '' : `${stay}, or first: `}plumpos mounts --add ${shellWord(file)}`;
  return isConfined ? 'your jobs are confined, so run both programs in one job' : stay;
}

export class Notes {
  readonly #run: string;
  readonly #confinements: Pick<Confinements, 'grantOf'> | undefined;

  /** @param run the agent's directory below /run */
  constructor(run: string, confinements: Pick<Confinements, 'grantOf'> | undefined) {
    this.#run = run;
    this.#confinements = confinements;
  }

  /**
   * Each text names one path, so that a batch can print it once.
   * @param isOver the notes are deleted, because the next job may have the same id
   */
  refusalsOf(user: JobUser, id: string, isOver: boolean): Refusals | undefined {
    const prefix = path.join(sharedDirectory(this.#run), `${user.uid}.refused`, id);
    const mark = lstatSync(prefix, { throwIfNoEntry: false });
    if (mark === undefined) return undefined;
    const grant = this.#confinements?.grantOf(user);
    const take = (kind: string, word: (bytes: string) => string | undefined): string[] => {
      const files = [...new Set(readText(`${prefix}.${kind}`).split('\0').slice(0, -1))];
      if (isOver && files.length > 0) rmSync(`${prefix}.${kind}`, { force: true });
      // The remedy for a directory also cures the files in it.
      const texts = files.toSorted((a, b) => a.length - b.length).flatMap((file) => word(file) ?? []);
      return [...new Set(texts)].slice(0, MAX_TEXTS_PER_KIND).map((text) => withoutControls(text, '?'));
    };
    const cure = (kind: string, file: string): string => `(${cureFor(kind, shown(file), grant !== undefined)})`;
    const texts = [
      ...Object.entries(UNREACHED).flatMap(([kind, word]) =>
        take(kind, (file) => `the job fails, because ${word(shown(file))} ${cure(kind, file)}`),
      ),
      ...REFUSAL_KINDS.flatMap((kind) =>
        take(kind, (file) => grant && wordRefusal(kind, file, { ...grant, uid: user.uid })),
      ),
    ];
    const hints = take(
      'socket',
      (file) =>
        `the job may have failed because it cannot connect to the socket ${shown(file)} from another PC ${cure('socket', file)}`,
    );
    if (isOver) rmSync(prefix, { force: true });
    return { texts, hints, failsJob: mark.size > 0 };
  }
}
