// Mounts a user's store into one of her jobs at home.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { PlumpError } from '../../common/base/errors.ts';
import { PATHS } from '../../common/model/paths.ts';
import { MOUNT_STORE } from '../../system/linux/process/native-program.ts';

const TIMEOUT_MS = 20_000;

/** @param namespace a descriptor of the job's mount namespace @throws PlumpError PLUMP_TOOL */
export async function mountStore(directory: string, namespace: number): Promise<void> {
  mkdirSync(PATHS.innerStore, { recursive: true, mode: 0o755 });
  const child = spawn(MOUNT_STORE, [directory, PATHS.innerStore], {
    stdio: [namespace, 'ignore', 'pipe'],
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  let errors = '';
  child.stderr?.on('data', (bytes: Buffer) => (errors += bytes.toString()));
  const [status] = (await once(child, 'close')) as [number | null];
  if (status !== 0) throw new PlumpError('PLUMP_TOOL', `its store could not be mounted: ${errors.trim()}`);
}
