// The row type of docs/reference/what-can-migrate.md, its rows about files, and test titles that several rows share.
import type { ObstacleKind } from '#runtime/common/model/obstacles/obstacle.ts';

/** A kind of program or resource, and whether it can migrate. */
export interface MigrationRow {
  readonly what: string;
  /** Set if it cannot move. */
  readonly obstacle?: ObstacleKind;
  /** Conditions or limits. */
  readonly how: string;
  /** What openMosix's documents say; empty if they say nothing. */
  readonly openMosix: string;
  /** The title of the test that proves the row. Without one, the page says "not tested" instead of "yes". */
  readonly test?: string;
}

export const PINNED = 'the reasons that pin a job are determined at its start';
export const REASON_TEST = 'the cantmove reason for a program with';
export const KINDS = 'memory, semaphores, queues, files, locks, sockets, timers and child processes migrate with a job';

export const FILES: readonly MigrationRow[] = [
  {
    what: 'files that are read, written, appended to, mapped or renamed',
    how: "every host uses home's files; see the [caveats](limits.md#files)",
    openMosix: 'yes: through home, or oMFS with DFSA',
    test: KINDS,
  },
  {
    what: 'a directory that is being read',
    obstacle: 'directory-walk',
    how: 'see [Files](limits.md#files)',
    openMosix: '',
    test: 'a job does not migrate in the middle of a directory walk, and does afterwards',
  },
  {
    what: 'files, mappings and the working directory in [/mfs](jobs.md#other-members-files-mfs)',
    how: 'each host opens them on the member that has them',
    openMosix: 'yes: oMFS',
    test: 'a job migrates with its open files, mappings, directory and selected member in /mfs',
  },
  {
    what: 'a file in /mfs that the job has locked, until it closes the file',
    obstacle: 'mfs-lock',
    how: '',
    openMosix: '',
    test: 'a deleted, replaced, locked or watched file in /mfs keeps a job on its host',
  },
  {
    what: 'a program with files open on a disk that home has unmounted',
    obstacle: 'unmounted-disk',
    how: 'only a dump detects this, so the first attempt pauses the job',
    openMosix: '',
    test: 'a disk that home has unmounted pins a job that uses it, and is dropped from a job that does not',
  },
  {
    what: 'fcntl locks and flock',
    how: 'the locks stay held, also those of directories',
    openMosix: '',
    test: KINDS,
  },
  {
    what: 'a SQLite database in WAL mode',
    obstacle: 'wal-database',
    how: '',
    openMosix: '',
    test: 'jobs with one WAL database run on one member, or wait for each other',
  },
  {
    what: 'a deleted file that is still open',
    how: 'up to 128 MB, even if its directory was removed too',
    openMosix: '',
    test: 'open files of removed directories migrate, and leave no file behind',
  },
  { what: 'inotify', how: '', openMosix: '', test: KINDS },
  {
    what: 'a file or directory that the user cannot reopen (changed mode, execute-only program)',
    obstacle: 'denied-file',
    how: '',
    openMosix: '',
    test: `${REASON_TEST} files that its user could not reopen`,
  },
  {
    what: 'a file that the [default rules](default-rules.md) keep from other PCs',
    obstacle: 'closed-file',
    how: '',
    openMosix: '',
    test: 'a process that has a closed file open stays, also if that has been replaced, and succeeds',
  },
  {
    what: 'a program that [depends on](jobs.md#files) /run, or a FUSE or network mount that is not listed',
    obstacle: 'needs-home',
    how: '',
    openMosix: '',
    test: PINNED,
  },
  {
    what: 'a device: sound, graphics, /dev/fuse, /dev/kvm',
    obstacle: 'device',
    how: 'only null, zero, full, random, urandom, tty and ptmx move',
    openMosix: 'special files are not in oMFS',
    test: `${REASON_TEST} a device`,
  },
];
