// Records the traffic of the lab's switches in a pcap file.

import { createWriteStream } from 'node:fs';
import { once } from 'node:events';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { pcapHeader, pcapRecord } from './pcap.ts';
import type { Switch } from './switch.ts';

/**
 * Writes every frame to `file`. The file is complete once the result has been disposed.
 * @throws PlumpError PLUMP_DISK if the file cannot be opened.
 */
export async function startCapture(switches: readonly Switch[], file: string): Promise<AsyncDisposable> {
  const out = createWriteStream(file, { flags: 'w', mode: 0o600 });
  try {
    await once(out, 'open');
  } catch (cause) {
    throw new PlumpError('PLUMP_DISK', `${file} cannot be written: ${(cause as Error).message}`, { cause });
  }
  out.on('error', () => {});
  out.write(pcapHeader());
  const watches = switches.map((ethernet) => ethernet.watch((frame, wall) => void out.write(pcapRecord(frame, wall))));
  return {
    async [Symbol.asyncDispose]() {
      for (const watch of watches) watch[Symbol.dispose]();
      await new Promise((resolve) => out.end(resolve));
    },
  };
}
