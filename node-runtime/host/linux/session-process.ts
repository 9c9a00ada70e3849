// Starts the process that holds a session's NFS mounts in a mount namespace of its own (host/native/shim/session.c).
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { PlumpError } from '../../base/errors.ts';
import { runShim, type ShimRecord } from '../../linux/shim.ts';

/** The process ends with the agent. Jobs are not affected by that, because they have clones of the mounts. */
export interface SessionProcess {
  /** Resolves to the file of the mount namespace. @throws PlumpError PLUMP_REFUSED if a mount fails */
  readonly mounted: Promise<string>;
  /** Resolves when the process is gone. If no job has the mounts, their writes have been flushed or dropped by then. */
  readonly exited: Promise<void>;
  /**
   * Drops the cached names, and resolves to false if that has failed.
   * @param cgroups those of the jobs that share the mounts
   * @param all whether to include the mount that caches failed lookups
   */
  refresh(cgroups: readonly string[], all: boolean): Promise<boolean>;
  /** Does what `shim launch` does and returns its answer, which is empty after a timeout. */
  readonly launch: (records: readonly ShimRecord[], timeoutMs: number) => Promise<string>;
  stop(): void;
}

const DONE = 'y'.charCodeAt(0);
const MOUNT_TIMEOUT_MS = 60_000;
/** The longest delay that a timer accepts, which is 24 days. */
const MAX_LIFETIME_MS = 2 ** 31 - 1;

export function startSessionProcess(records: readonly ShimRecord[]): SessionProcess {
  const stop = new AbortController();
  const mounted = Promise.withResolvers<string>();
  let socketPath = '';
  const fail = (reason: string) =>
    mounted.reject(new PlumpError('PLUMP_REFUSED', `cannot mount the files of the job's home: ${reason}`));
  const timer = setTimeout(() => {
    fail(`no answer for ${MOUNT_TIMEOUT_MS / 1000} s`);
    stop.abort();
  }, MOUNT_TIMEOUT_MS);
  let output = '';
  let requests: Duplex | undefined;
  const unanswered: ((done: boolean) => void)[] = [];
  const exited = runShim({
    args: ['session'],
    records,
    timeoutMs: MAX_LIFETIME_MS,
    signal: stop.signal,
    channel: (stream) => {
      requests = stream.on('error', () => {});
      stream.on('data', (answers: Buffer) => [...answers].forEach((answer) => unanswered.shift()?.(answer === DONE)));
    },
    heard: (text) => {
      const pid = /^mounted (\d+)\n/.exec((output += text))?.[1];
      if (pid === undefined) return;
      clearTimeout(timer);
      socketPath = `/proc/${pid}/root/launch`;
      mounted.resolve(`/proc/${pid}/ns/mnt`);
    },
  })
    .then(({ out, err }) => fail((out || err).trim().slice(0, 500) || 'the shim was killed'), mounted.reject)
    .finally(() => clearTimeout(timer));
  const refresh: SessionProcess['refresh'] = (cgroups, all) =>
    new Promise((resolve) => {
      unanswered.push(resolve);
      requests?.write(`${all ? 'a' : '-'}${cgroups.join('\t')}\n`);
    });
  return {
    mounted: mounted.promise,
    exited,
    refresh,
    launch: (...args) => launchAt(socketPath, ...args),
    stop: () => stop.abort(),
  };
}

function launchAt(socketPath: string, records: readonly ShimRecord[], timeoutMs: number): Promise<string> {
  return new Promise((resolve) => {
    let answer = '';
    const socket = connect(socketPath);
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    const finish = () => {
      clearTimeout(timer);
      resolve(answer);
    };
    socket.on('data', (chunk: Buffer) => (answer += chunk.toString('latin1')).endsWith('\n') && finish());
    socket.on('error', (error) => (answer ||= `the session's launcher failed: ${error.message}`)).on('close', finish);
    socket.end(Buffer.from(records.map(([key, value]) => `${key}=${value}\0`).join(''), 'latin1'));
  });
}
