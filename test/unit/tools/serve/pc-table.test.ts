// Tests the table of PCs that `plumpos serve` shows.
import test from 'ava';
import { PcTable } from '#runtime/tools/serve/pc-table.ts';
import { pcTableLines } from '#runtime/tools/serve/serve-display.ts';

const MAC = '52:54:00:00:00:01';
const node = { name: 'n1', macs: [MAC], address: '10.0.0.8' };

test('a PC goes from its first request to joined, and starts over when it reboots', (t) => {
  const table = new PcTable([], () => {});
  const row = () => pcTableLines(table.pcs, 24, 120)[1]?.split(/ {2,}/);
  table.asked({ mac: MAC, firmware: 'UEFI' });
  const progress = table.download(MAC, '10.0.0.7', 'root.cpio');
  progress?.(0.42);
  t.deepEqual(row(), [MAC, 'UEFI', '10.0.0.7', '####...... 42% root.cpio']);
  t.deepEqual(table.served, []);
  progress?.(1);
  t.deepEqual(table.served, [MAC]);
  table.running([node], 'booted');
  t.deepEqual(row(), [MAC, 'UEFI', '10.0.0.8', 'n1', 'booted, waits for the key']);
  t.is(table.waiting, 1);
  table.running([], 'booted');
  t.is(table.waiting, 0, 'it no longer asks for the key');
  table.running([node], 'joined');
  t.is(row()?.at(-1), 'joined');
  table.asked({ mac: MAC, firmware: 'UEFI' });
  table.running([node], 'joined');
  t.is(row()?.at(-1), 'starting its boot loader');
});

test('a client that only downloads the system does not count as booted', (t) => {
  const table = new PcTable([], () => {});
  table.download(MAC, '10.0.0.7', 'root.cpio')?.(1);
  t.deepEqual([table.pcs, table.served], [[], []]);
});

test('the table fits the terminal', (t) => {
  const pcs = Array.from(
    { length: 100 },
    (_, i) => ({ mac: `${i}`, firmware: 'BIOS', state: i < 99 ? 'joined' : 'booted' }) as const,
  );
  const lines = pcTableLines(pcs, 10, 40);
  t.true(lines.length < 10 && lines.every((line) => line.length < 40));
  t.regex(lines[1] ?? '', /^99 /);
  t.regex(lines.at(-1) ?? '', /^PCs: 100, joined: 99/);
});
