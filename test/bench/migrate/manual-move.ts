// Times a reference migration that does not use PlumpOS.
import { setTimeout as wait } from 'node:timers/promises';
import type { HeadsLab } from '../heads-lab.ts';

/** The seconds of each step, and the size of the images. */
export interface ManualMove {
  readonly dump: number;
  /** Copying the images over one TCP connection, from tmpfs to tmpfs. */
  readonly copy: number;
  readonly restore: number;
  readonly bytes: number;
}

const DIRECTORY = '/home/alice/bench';
const PORT = '7700';

/**
 * Dumps a program on the first host, copies the images and restores it on the second.
 * @param script the fixture that implements `dump MB` and `restore`
 */
export async function manualMove(
  { lab, hosts }: HeadsLab,
  script: 'bare.py' | 'podman.py',
  megabytes: number,
): Promise<ManualMove> {
  const [from, to] = hosts;
  if (from === undefined || to === undefined) throw new Error('a move needs two hosts');
  const python = async (name: string, file: string, ...args: string[]) =>
    JSON.parse(await lab.on(name, 'python3', `${DIRECTORY}/${file}`, ...args)) as { seconds: number; bytes: number };
  const { seconds: dump, bytes } = await python(from.name, script, 'dump', `${megabytes}`);
  const receiving = lab.on(to.name, 'python3', `${DIRECTORY}/bare.py`, 'receive', PORT);
  await lab.until(
    () => lab.on(to.name, 'ss', '-Hltn', `sport = :${PORT}`),
    (text) => text !== '',
  );
  const { seconds: copy } = await python(from.name, 'bare.py', 'send', to.address, PORT);
  await receiving;
  await wait(1000);
  const { seconds: restore } = await python(to.name, script, 'restore');
  return { dump, copy, restore, bytes };
}
