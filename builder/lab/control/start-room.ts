// Forks the background lab process and waits until the lab is up.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { cacheFolder } from '../../cache/cache-folder.ts';
import { decodeError } from './control-client.ts';
import type { LabSettings } from './lab-settings.ts';
import type { MachineView } from './room-answers.ts';

const LOG_LINES = 20;

/** A message from the lab process to its parent. */
export type LabMessage =
  | { readonly notice: string }
  | { readonly ready: readonly MachineView[] }
  | { readonly error: { readonly code: string; readonly message: string; readonly hint?: string } };

/**
 * Starts a lab in a detached process that outlives this one.
 * @returns the machines, once all of them are members and see each other.
 * @throws PlumpError the error of the lab process, after that process has cleaned up and exited.
 */
export async function startLabProcess(
  settings: LabSettings,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
  notice: (text: string) => void,
): Promise<readonly MachineView[]> {
  const log = path.join(cacheFolder(env), `${path.basename(settings.folder)}.log`);
  const child = launch(log, env);
  const stop = () => child.kill('SIGTERM');
  signal.addEventListener('abort', stop, { once: true });
  try {
    child.send(settings);
    return await untilReady(child, log, notice);
  } catch (error) {
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
    throw error;
  } finally {
    signal.removeEventListener('abort', stop);
    if (child.connected) child.disconnect();
    child.unref();
  }
}

function launch(log: string, env: NodeJS.ProcessEnv): ChildProcess {
  mkdirSync(path.dirname(log), { recursive: true });
  const output = openSync(log, 'w', 0o600);
  try {
    return fork(path.join(import.meta.dirname, 'room-main.ts'), {
      detached: true,
      env,
      stdio: ['ignore', output, output, 'ipc'],
    });
  } finally {
    closeSync(output);
  }
}

async function untilReady(
  child: ChildProcess,
  log: string,
  notice: (text: string) => void,
): Promise<readonly MachineView[]> {
  const ready = Promise.withResolvers<readonly MachineView[]>();
  child.on('message', (message: LabMessage) => {
    if ('notice' in message) notice(message.notice);
    else if ('ready' in message) ready.resolve(message.ready);
    else ready.reject(decodeError(message.error));
  });
  child.on('close', (status, signal) => {
    // The next lab of this name overwrites the log.
    const lines = existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n').slice(-LOG_LINES) : [];
    const text = [`the lab process exited unexpectedly with ${signal ?? status}`, ...lines].join('\n');
    ready.reject(new PlumpError('PLUMP_LAB', text.trim(), { hint: `see ${log}` }));
  });
  return await ready.promise;
}
