// Times a reference migration that does not use PlumpOS.
import { setTimeout as wait } from 'node:timers/promises';
import type { Head, HeadsLab } from '../heads-lab.ts';

/** The seconds of each step, and the size of the images. */
export interface ManualMove {
  readonly dump: number;
  /** Copying the images over one TLS connection, from tmpfs to tmpfs. */
  readonly copy: number;
  readonly restore: number;
  readonly bytes: number;
}

const DIRECTORY = '/home/alice/bench';
const PORT = '7700';

type Script = 'bare.py' | 'podman.py';

/**
 * Dumps a program on the first host, copies the images and restores it on the second.
 * @param script the fixture that implements `dump MB` and `restore`
 */
export function manualMove(heads: HeadsLab, script: Script, megabytes: number): Promise<ManualMove> {
  return timeMove(heads, script, ['dump', `${megabytes}`], 'restore');
}

/** Moves a container whose pre-checkpoint is copied while it runs. Only the steps after that copy are timed. */
export async function preCheckpointedMove(heads: HeadsLab, megabytes: number): Promise<ManualMove> {
  const [from, to] = endsOf(heads);
  await python(heads, from, 'podman.py', 'predump', `${megabytes}`);
  await copyImages(heads);
  await python(heads, to, 'podman.py', 'keep');
  return await timeMove(heads, 'podman.py', ['dump_changes'], 'restore_changes');
}

async function timeMove(
  heads: HeadsLab,
  script: Script,
  dumpArgs: readonly string[],
  restoreCommand: string,
): Promise<ManualMove> {
  const [from, to] = endsOf(heads);
  const { seconds: dump, bytes } = await python(heads, from, script, ...dumpArgs);
  const copy = await copyImages(heads);
  await wait(1000);
  const { seconds: restore } = await python(heads, to, script, restoreCommand);
  return { dump, copy, restore, bytes };
}

async function copyImages(heads: HeadsLab): Promise<number> {
  const { lab } = heads;
  const [from, to] = endsOf(heads);
  const receiving = lab.on(to.name, 'python3', `${DIRECTORY}/bare.py`, 'receive', PORT);
  await lab.until(
    () => lab.on(to.name, 'ss', '-Hltn', `sport = :${PORT}`),
    (text) => text !== '',
  );
  const { seconds } = await python(heads, from, 'bare.py', 'send', to.address, PORT);
  await receiving;
  return seconds;
}

async function python({ lab }: HeadsLab, { name }: Head, script: Script, ...args: string[]) {
  return JSON.parse(await lab.on(name, 'python3', `${DIRECTORY}/${script}`, ...args)) as {
    seconds: number;
    bytes: number;
  };
}

function endsOf({ hosts: [from, to] }: HeadsLab): readonly [Head, Head] {
  if (from === undefined || to === undefined) throw new Error('a move needs two hosts');
  return [from, to];
}
