// Builds a disk image like that of a user's PC, to prove that a node never writes to local disks.

import { createHash, randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdtemp, open, rm, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type { Tools } from '#builder/host/tool-tree.ts';
import type { Qmp } from '#builder/lab/qmp.ts';
import { largeTmp } from '#builder/host/large-tmp.ts';

const MB = 1024 * 1024;

/** A GPT disk with a file system, swap and an LVM physical volume. */
export interface PcDisk extends AsyncDisposable {
  readonly file: string;
  /** Hashes the current contents of the whole disk. */
  hash(): Promise<string>;
}

/** Creates the image with the lab's tools. */
export async function makePcDisk(tools: Tools): Promise<PcDisk> {
  const directory = await mkdtemp(path.join(largeTmp(), 'plumpos-disk-'));
  const file = path.join(directory, 'disk.img');
  const part = path.join(directory, 'part');
  await writeFile(file, '');
  await truncate(file, 48 * MB);
  const partitions = ['--new=1:2048:+16M', '--typecode=1:8300', '--new=2:0:+8M', '--typecode=2:8200'];
  await tools.run('sgdisk', [...partitions, '--new=3:0:+16M', '--typecode=3:8e00', file]);
  await writeFile(part, '');
  await truncate(part, 16 * MB);
  await tools.run('mke2fs', ['-q', '-t', 'ext4', '-L', 'holiday', part]);
  await insert(file, part, 1);
  await writeFile(part, '');
  await truncate(part, 8 * MB);
  await tools.run('mkswap', [part]);
  await insert(file, part, 17);
  await writeFile(part, lvmLabel(16 * MB));
  await insert(file, part, 25);
  return { file, hash: () => hashOf(file), [Symbol.asyncDispose]: () => rm(directory, { recursive: true }) };
}

/** Copies the contents of a partition into the disk at an offset in MB. */
async function insert(disk: string, part: string, atMB: number): Promise<void> {
  await using file = await open(disk, 'r+');
  let at = atMB * MB;
  for await (const chunk of createReadStream(part) as AsyncIterable<Buffer>) {
    await file.write(chunk, 0, chunk.length, at);
    at += chunk.length;
  }
}

/** Builds an LVM2 physical volume label (lib/format_text/layout.h in LVM2), because lvm itself needs root. */
function lvmLabel(size: number): Buffer {
  const sector = Buffer.alloc(512);
  sector.write('LABELONE', 0);
  sector.writeBigUInt64LE(1n, 8);
  sector.writeUInt32LE(32, 20);
  sector.write('LVM2 001', 24);
  sector.write(randomBytes(16).toString('hex'), 32);
  sector.writeBigUInt64LE(BigInt(size), 64);
  sector.writeBigUInt64LE(BigInt(MB), 72);
  sector.writeUInt32LE(~crc32(sector.subarray(20), ~0xf597a6cf >>> 0) >>> 0, 16);
  return Buffer.concat([Buffer.alloc(512), sector, Buffer.alloc(MB)]);
}

async function hashOf(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) hash.update(chunk);
  return hash.digest('hex');
}

interface BlockStats {
  readonly qdev?: string;
  readonly stats: { readonly wr_operations: number; readonly flush_operations: number; readonly rd_operations: number };
}

/** Returns the number of writes and flushes that a VM has issued to a drive. */
export async function writesTo(qmp: Qmp, drive: string): Promise<readonly [number, number]> {
  const all = (await qmp.execute('query-blockstats')) as readonly BlockStats[];
  const device = all.find(({ qdev }) => qdev?.split('/').includes(drive));
  if (device === undefined) throw new Error(`no drive ${drive} among ${all.map(({ qdev }) => qdev).join(', ')}`);
  return [device.stats.wr_operations, device.stats.flush_operations];
}
