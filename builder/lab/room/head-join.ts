import { createReadStream, createWriteStream } from 'node:fs';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createZstdDecompress } from 'node:zlib';
import { messageOf, PlumpError } from '#runtime/base/errors.ts';
import type { Vm } from '../types.ts';
import type { RoomImage } from './room-image.ts';

const LIMIT_MS = 600_000;

/** Unpacks the programs as somebody with a checkout would, waits for the address, joins, and tidies up. */
const SCRIPT = `set -e
# Not in /tmp, which systemd empties meanwhile.
folder=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$folder"' EXIT
tar -x -b 1024 -f /dev/vdd -C "$folder"
tries=0
until ip -4 -o address show scope global | grep -q .; do
  tries=$((tries + 1)); [ $tries -lt 300 ] || { echo 'the head gets no address' >&2; exit 1; }
  sleep 0.2
done
"$folder/plumpos/bin/plumpos" join --code "$1" --wait 300
`;

/**
 * The programs of a head as a plain tar file in the room's folder: an emulated PC is slow at decompressing them.
 * @throws PlumpError PLUMP_IMAGE
 */
export async function headPrograms({ head }: RoomImage, folder: string): Promise<string> {
  const file = path.join(folder, 'head.tar');
  await pipeline(createReadStream(head), createZstdDecompress(), createWriteStream(file)).catch((cause: unknown) => {
    const hint = './plumpos build makes it';
    throw new PlumpError('PLUMP_IMAGE', `${head} cannot be unpacked: ${messageOf(cause)}`, { cause, hint });
  });
  return file;
}

/** Makes an ordinary Debian a member by the same verb its owner would use. @throws PlumpError PLUMP_LAB with what it said. */
export async function joinHead(vm: Vm, image: RoomImage, signal: AbortSignal): Promise<void> {
  await vm.channel.ready(signal);
  const words = ['sh', '-c', SCRIPT, 'sh', image.join];
  const joined = await vm.channel.exec(words, { timeoutMs: LIMIT_MS, signal });
  if (joined.status === 0) return;
  const said = `${joined.stderr}${joined.stdout}`.trim();
  throw new PlumpError('PLUMP_LAB', `${vm.spec.name} cannot join: ${said}`);
}

/** Ends when an ordinary Debian has started all it starts. */
export async function headIsUp(vm: Vm, signal: AbortSignal): Promise<void> {
  await vm.channel.ready(signal);
  // Degraded is up, too: what fails is none of the lab's business.
  await vm.channel.exec(['systemctl', 'is-system-running', '--wait'], { timeoutMs: LIMIT_MS, signal });
}
