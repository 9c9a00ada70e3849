// The life cycle of the lab process: claims the lab directory, starts the machines and serves requests until it stops.

import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { cacheFolder } from '../../cache/cache-folder.ts';
import { lock } from '../../cache/lock.ts';
import { NativePlatform } from '../containers/native-platform.ts';
import { readFirstKernel } from '../own-image.ts';
import { privateDirectory } from '../room/private-folder.ts';
import { Lab } from '../room/room.ts';
import { read32BitImage, readLabImage } from '../room/room-image.ts';
import { nodeNames } from '../room/seats.ts';
import { waitForConvergence } from '../room/settled.ts';
import { VirtualPlatform } from '../room/virtual-platform.ts';
import { openSupplies, withWorkingKvm } from '../supplies.ts';
import { isLabRunning } from './control-client.ts';
import { type RequestHandler, serveControl } from './control-server.ts';
import { controlSocket } from './lab-folder.ts';
import { type LabSettings, perMachine } from './lab-settings.ts';
import { type MachineView, labRequestHandler, viewOf } from './room-answers.ts';
import { CONTROL } from './wire.ts';

/** Receives progress while a lab starts. */
export interface UpListener {
  notice(text: string): void;
  /** Called when all machines are members and see each other. */
  ready(machines: readonly MachineView[]): void;
}

const CONVERGE_TIMEOUT_MS = 120_000;

/** Runs a lab until `lab down`, its time limit or `signal`, and then removes everything that belongs to it. */
export async function runLab(
  settings: LabSettings,
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
  listener: UpListener,
): Promise<void> {
  const dispatcher = new Dispatcher(
    AbortSignal.any([signal, AbortSignal.timeout(settings.lifeSeconds * 1000)]),
    listener,
  );
  await using owned = new AsyncDisposableStack();
  owned.use(await claimDirectory(settings.folder, env, listener, (request, wire) => dispatcher.answer(request, wire)));
  owned.defer(() => dispatcher.close());
  try {
    const lab = await openLab(owned, settings, env, dispatcher);
    dispatcher.open(lab);
    await lab.add(settings);
    await waitForConvergence(lab, CONVERGE_TIMEOUT_MS, dispatcher.stop);
    listener.ready(lab.machines.map(viewOf));
    await new Promise((resolve) => dispatcher.stop.addEventListener('abort', resolve, { once: true }));
  } catch (error) {
    if (!dispatcher.stop.aborted) throw error;
    throw signal.aborted ? signal.reason : dispatcher.stop.reason;
  }
}

/** Dispatches requests, which wait until the lab is open, and sends progress notices to every waiting client. */
class Dispatcher {
  readonly stop: AbortSignal;
  readonly #down = new AbortController();
  readonly #lab = Promise.withResolvers<Lab>();
  readonly #closed = Promise.withResolvers<void>();
  readonly #listeners: Set<(text: string) => void>;

  constructor(signal: AbortSignal, listener: UpListener) {
    this.stop = AbortSignal.any([signal, this.#down.signal]);
    this.#listeners = new Set([(text) => listener.notice(text)]);
    this.#lab.promise.catch(() => {});
    this.stop.addEventListener('abort', () => this.#lab.reject(this.stop.reason as Error), { once: true });
  }

  notice(text: string): void {
    for (const listener of this.#listeners) listener(text);
  }

  open(lab: Lab): void {
    this.#lab.resolve(lab);
  }

  close(): void {
    this.#lab.reject(new PlumpError('PLUMP_LAB', 'the lab did not come up'));
    this.#closed.resolve();
  }

  answer: RequestHandler = async (request, wire) => {
    if (request.verb === 'down') {
      this.#down.abort(new PlumpError('PLUMP_STOPPED', 'the lab was taken down'));
      await this.#closed.promise;
      return { pid: process.pid };
    }
    const sendNotice = (text: string) => wire.sendJson(CONTROL.notice, text);
    this.#listeners.add(sendNotice);
    try {
      return await labRequestHandler(await this.#lab.promise, this.stop)(request, wire);
    } finally {
      this.#listeners.delete(sendNotice);
    }
  };
}

/**
 * Creates the lab directory and opens the control socket in it. A lock ensures that only one process succeeds.
 * @throws PlumpError PLUMP_BUSY if a lab already runs there.
 */
async function claimDirectory(
  directory: string,
  env: NodeJS.ProcessEnv,
  listener: UpListener,
  answer: RequestHandler,
): Promise<AsyncDisposable> {
  const cache = cacheFolder(env);
  await mkdir(cache, { recursive: true });
  await using _lock = await lock(path.join(cache, 'lab.lock'), listener);
  if (await isLabRunning(directory))
    throw new PlumpError('PLUMP_BUSY', 'a lab is already running', {
      hint: 'plumpos lab down stops it; a second lab needs its own directory: PLUMPOS_LAB=DIR',
    });
  await using stack = new AsyncDisposableStack();
  stack.use(await privateDirectory(directory));
  stack.use(await serveControl(controlSocket(directory), answer));
  return stack.move();
}

async function openLab(
  owned: AsyncDisposableStack,
  settings: LabSettings,
  env: NodeJS.ProcessEnv,
  dispatcher: Dispatcher,
): Promise<Lab> {
  const image = await readLabImage(settings.iso, settings.keyFile);
  const machines = perMachine(settings);
  const needs32Bit = nodeNames(settings.wiring).some((name) => machines.arch(name) === 'i586');
  const image32 = needs32Bit ? await read32BitImage(image, settings.keyFile) : undefined;
  const emulated = await openSupplies(
    { env, signal: dispatcher.stop, notice: (text) => dispatcher.notice(text) },
    settings.headSuite,
  );
  // KVM hides a feature that a CPU model lacks, but may still execute its instructions.
  const needsEmulation = settings.cpu.length > 0 || needs32Bit;
  const supplies = needsEmulation ? emulated : await withWorkingKvm(emulated, () => readFirstKernel(image.iso));
  const options = { ...settings, ...machines, image, image32, supplies };
  if (settings.native) return owned.use(new Lab(options, await NativePlatform.open(options)));
  const platform = await VirtualPlatform.open(options);
  const lab = owned.use(new Lab(options, platform));
  if (settings.capture !== undefined) owned.use(await platform.network.capture(settings.capture));
  return lab;
}
