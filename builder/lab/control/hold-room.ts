// The life cycle of the lab process: claims the lab directory, starts the machines and serves requests until it stops.

import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/base/errors.ts';
import { cacheFolder } from '../../cache/cache-folder.ts';
import { lock } from '../../cache/lock.ts';
import { privateFolder } from '../room/private-folder.ts';
import { Lab } from '../room/room.ts';
import { readRoomImage } from '../room/room-image.ts';
import { untilTogether } from '../room/settled.ts';
import { openSupplies } from '../supplies.ts';
import { labAnswers } from './control-client.ts';
import { type Answer, serveControl } from './control-server.ts';
import { controlSocket } from './lab-folder.ts';
import { type LabSettings, perMachine } from './lab-settings.ts';
import { type MachineView, roomAnswers, viewOf } from './room-answers.ts';
import { CONTROL } from './wire.ts';

/** Receives progress while a lab starts. */
export interface UpListener {
  notice(text: string): void;
  /** Called when all machines are members and see each other. */
  ready(machines: readonly MachineView[]): void;
}

const TOGETHER_MS = 120_000;

/** Runs a lab until `lab down`, its time limit or `signal`, and then removes everything that belongs to it. */
export async function holdRoom(
  settings: LabSettings,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
  listener: UpListener,
): Promise<void> {
  const desk = new Desk(AbortSignal.any([signal, AbortSignal.timeout(settings.lifeSeconds * 1000)]), listener);
  await using owned = new AsyncDisposableStack();
  owned.use(await occupy(settings.folder, env, listener, (request, wire) => desk.answer(request, wire)));
  owned.defer(() => desk.close());
  try {
    const room = owned.use(await openRoom(settings, env, desk));
    if (settings.capture !== undefined) owned.use(await room.network.capture(settings.capture));
    desk.open(room);
    await room.add(settings);
    await untilTogether(room, TOGETHER_MS, desk.stop);
    listener.ready(room.machines.map(viewOf));
    await new Promise((resolve) => desk.stop.addEventListener('abort', resolve, { once: true }));
  } catch (error) {
    if (!desk.stop.aborted) throw error;
    throw signal.aborted ? signal.reason : desk.stop.reason;
  }
}

/** Dispatches requests, which wait until the lab is open, and sends progress notices to every waiting client. */
class Desk {
  readonly stop: AbortSignal;
  readonly #down = new AbortController();
  readonly #room = Promise.withResolvers<Lab>();
  readonly #closed = Promise.withResolvers<void>();
  readonly #listeners: Set<(text: string) => void>;

  constructor(signal: AbortSignal, listener: UpListener) {
    this.stop = AbortSignal.any([signal, this.#down.signal]);
    this.#listeners = new Set([(text) => listener.notice(text)]);
    this.#room.promise.catch(() => {});
    this.stop.addEventListener('abort', () => this.#room.reject(this.stop.reason as Error), { once: true });
  }

  notice(text: string): void {
    for (const listener of this.#listeners) listener(text);
  }

  open(room: Lab): void {
    this.#room.resolve(room);
  }

  close(): void {
    this.#room.reject(new PlumpError('PLUMP_LAB', 'the lab did not come up'));
    this.#closed.resolve();
  }

  answer: Answer = async (request, wire) => {
    if (request.verb === 'down') {
      this.#down.abort(new PlumpError('PLUMP_STOPPED', 'the lab was taken down'));
      await this.#closed.promise;
      return { pid: process.pid };
    }
    const tell = (text: string) => wire.sendJson(CONTROL.notice, text);
    this.#listeners.add(tell);
    try {
      return await roomAnswers(await this.#room.promise, this.stop)(request, wire);
    } finally {
      this.#listeners.delete(tell);
    }
  };
}

/**
 * Creates the lab directory and opens the control socket in it. A lock ensures that only one process succeeds.
 * @throws PlumpError PLUMP_BUSY if a lab already runs there.
 */
async function occupy(
  folder: string,
  env: NodeJS.ProcessEnv,
  listener: UpListener,
  answer: Answer,
): Promise<AsyncDisposable> {
  const cache = cacheFolder(env);
  await mkdir(cache, { recursive: true });
  await using _lock = await lock(path.join(cache, 'lab.lock'), listener);
  if (await labAnswers(folder))
    throw new PlumpError('PLUMP_BUSY', 'a lab is already running', {
      hint: 'plumpos lab down stops it; a second lab needs its own directory: PLUMPOS_LAB=DIR',
    });
  await using stack = new AsyncDisposableStack();
  stack.use(await privateFolder(folder));
  stack.use(await serveControl(controlSocket(folder), answer));
  return stack.move();
}

async function openRoom(settings: LabSettings, env: NodeJS.ProcessEnv, desk: Desk): Promise<Lab> {
  const image = await readRoomImage(settings.iso, settings.keyFile);
  const supplies = await openSupplies(
    { env, signal: desk.stop, notice: (text) => desk.notice(text) },
    settings.headSuite,
  );
  return await Lab.open({ ...settings, ...perMachine(settings), image, supplies });
}
