/** A row of docs/migration.md: something a program has or is, and whether it moves with it. */
export interface MigrationRow {
  readonly what: string;
  readonly moves: 'yes' | 'no';
  /** Within which bounds; of what does not move: the words of `plumpos ps --why`, in backquotes. */
  readonly how: string;
  /** The answer of openMosix' documents; empty where they give none. */
  readonly openMosix: string;
  /** Title of the test that shows it. What moves is claimed only once there is one. */
  readonly test?: string;
}

export const PINNED = 'what pins a job to its home is known from its start on';
export const TOLD = 'what is told of a program with';
export const KINDS = 'memory, semaphores, queues, files, locks, sockets, timers and child processes migrate with a job';

/** What becomes of the files that a program has open. */
export const FILES: readonly MigrationRow[] = [
  {
    what: 'files that are read, written, appended to, mapped, renamed',
    moves: 'yes',
    how: "they are home's, everywhere; what several jobs append to at once: [run](run.md#what-differs-from-a-program-started-here)",
    openMosix: 'yes: by way of home, or oMFS with DFSA',
    test: KINDS,
  },
  {
    what: 'a program with files open on a disk that home has unmounted',
    moves: 'no',
    how: '`it uses PATH, which home has unmounted`: seen by the first try only, for which it stands still a moment',
    openMosix: '',
    test: 'a disk that home has unmounted is gone from a job with its next move, and keeps one that uses it where it is',
  },
  {
    what: 'fcntl locks and flock',
    moves: 'yes',
    how: 'unlocked here and locked there at one stroke; who tries just then may have them first, and the job waits',
    openMosix: '',
    test: KINDS,
  },
  { what: 'a file that was deleted and is still open', moves: 'yes', how: 'up to 128 MB', openMosix: '', test: KINDS },
  {
    what: 'a larger one',
    moves: 'no',
    how: '`PATH was deleted and holds more than 128 MB`',
    openMosix: '',
    test: `${TOLD} a large file that has no name any more`,
  },
  {
    what: 'one of which the name it was opened by was deleted, and another is left, before the first move',
    moves: 'no',
    how: '`PATH was deleted, but the file has another name`',
    openMosix: '',
    test: `${TOLD.replace(' with', '')} at home with a file of which one name was deleted`,
  },
  { what: 'inotify', moves: 'yes', how: '', openMosix: '', test: KINDS },
  {
    what: 'a directory that was deleted while the program is in it',
    moves: 'no',
    how: '`its directory PATH was deleted`',
    openMosix: '',
    test: `${TOLD} a deleted directory`,
  },
  {
    what: 'a file, program or directory its user could not open again: the mode was changed, a program nobody may read',
    moves: 'no',
    how: '`PATH could not be opened again by its user`',
    openMosix: '',
    test: `${TOLD} files its user could not open again`,
  },
  {
    what: 'a program that stands on FUSE, autofs or a foreign NFS, or in /run: [which files it has](run.md#which-files-it-has)',
    moves: 'no',
    how: '`it uses PATH: fuse.sshfs cannot be served by NFS`',
    openMosix: '',
    test: PINNED,
  },
  {
    what: 'a device: sound, graphics, /dev/fuse, /dev/kvm',
    moves: 'no',
    how: '`device /dev/NAME`; null, zero, full, random, urandom, tty and ptmx move',
    openMosix: 'special files are not in oMFS',
    test: `${TOLD} a device`,
  },
];
