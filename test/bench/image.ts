// `plumpos bench image`: measures the image's size, build time, minimum RAM and boot time, and the idle agent.
import type { BootRequest } from '#builder/lab/boot-request.ts';
import { hostText } from './host-text.ts';
import { agentIdle } from './image/agent-idle.ts';
import { measureBuilds } from './image/builds.ts';
import { installerTime } from './image/installer.ts';
import { findMinRam } from './image/min-ram.ts';
import { benchTools, joinTime, type Timing } from './image/machines.ts';
import { parseBenchOptions } from './bench-options.ts';

const PARTS = ['builds', 'ram', 'paths', 'installer', 'agent'] as const;
const OPTIONS = {
  runs: { type: 'integer', min: 1, default: 3, help: 'boots per path; the fastest counts' },
  only: { type: 'list', help: `one of ${PARTS.join(', ')}` },
} as const;

const PATHS: readonly (readonly [string, Partial<BootRequest>])[] = [
  ['BIOS, CD', { medium: 'cd' }],
  ['BIOS, USB stick', { medium: 'usb' }],
  ['BIOS, PXE (iPXE)', { medium: 'pxe', memoryMB: 768 }],
  ['UEFI, CD', { firmware: 'uefi', medium: 'cd' }],
  ['UEFI, USB stick', { firmware: 'uefi', medium: 'usb' }],
  ['UEFI, PXE (GRUB)', { firmware: 'uefi', medium: 'pxe', memoryMB: 768 }],
  ['Secure Boot, CD', { firmware: 'secureboot', medium: 'cd' }],
  ['Secure Boot, USB stick', { firmware: 'secureboot', medium: 'usb' }],
  ['`-kernel`', { medium: 'kernel', memoryMB: 768 }],
];

const stop = new AbortController();
const values = await parseBenchOptions({
  name: 'image',
  summary: "measure the image's size, build time, minimum RAM and boot time",
  options: OPTIONS,
});
const wanted = (part: (typeof PARTS)[number]) => values.only.length === 0 || values.only.includes(part);
const tools = await benchTools(stop.signal);
const ourTimes = new Map<string, Timing>();

console.log('| measured | value | aim |\n|---|---|---|');
row('host', hostText());
if (wanted('builds')) await builds();
if (wanted('ram')) await ram();
if (wanted('paths')) await paths();
if (wanted('installer')) await installer();
if (wanted('agent')) await agent();
process.exit(0);

async function builds(): Promise<void> {
  const { cold, unchanged, onePackageChanged, xz, withoutChain } = await measureBuilds(stop.signal);
  row('ISO, zstd, with the Secure Boot chain', megabytes(cold.sizes['iso']), '≤ 62 MB');
  for (const [part, size] of Object.entries(cold.sizes)) if (part !== 'iso') row(`– ${part}`, megabytes(size));
  row('ISO with `--compress xz`', megabytes(xz.sizes['iso']), '');
  row('ISO with `--no-secure-boot`', megabytes(withoutChain.sizes['iso']), '4 MB less');
  row('build, nothing in the cache (fetching included)', seconds(cold.seconds));
  row('build, nothing changed', seconds(unchanged.seconds), '≤ 3 s');
  row('build, one package changed', seconds(onePackageChanged.seconds));
}

async function ram(): Promise<void> {
  row('least RAM that joins, CD', `${await findMinRam(tools, 'cd', [64, 192])} MB`, '160 MB');
  row('least RAM that joins, PXE', `${await findMinRam(tools, 'pxe', [128, 320])} MB`, '192 MB');
}

async function paths(): Promise<void> {
  for (const [title, overrides] of PATHS) {
    const best = await fastestOf(title, () => joinTime(tools, overrides));
    ourTimes.set(overrides.medium ?? 'cd', ourTimes.get(overrides.medium ?? 'cd') ?? best);
    row(`power-on to joined: ${title}`, timingText(best));
  }
}

/** Compares our BIOS boot with the Debian installer on the same QEMU, reusing the times from `paths` if it ran. */
async function installer(): Promise<void> {
  for (const medium of ['kernel', 'pxe'] as const) {
    const own = ourTimes.get(medium) ?? (await fastestOf(medium, () => joinTime(tools, { medium, memoryMB: 768 })));
    const other = await fastestOf(`installer, ${medium}`, () => installerTime(tools, medium, stop.signal));
    row(`Debian installer to its first screen, ${medium}`, timingText(other));
    const ratio = `${(own.seconds / other.seconds).toFixed(2)} (CPU ${(own.cpuSeconds / other.cpuSeconds).toFixed(2)})`;
    row(`ours as a ratio to it, ${medium}`, ratio, '≤ 1');
  }
}

async function agent(): Promise<void> {
  const idle = await agentIdle(tools);
  row(
    'agent, idle: resident memory',
    `${idle.rssMB.toFixed(1)} MB (${idle.anonymousMB.toFixed(1)} its own)`,
    '≤ 64 MB',
  );
  const own = `${(idle.cpuPercent / idle.slowdown).toFixed(2)} % of a CPU like this host's`;
  const emulated = `${idle.cpuPercent.toFixed(1)} % of the emulated one, which is ${idle.slowdown.toFixed(0)} × slower`;
  row('agent, idle: CPU', `${own} (${emulated})`, '≤ 0.5 %');
}

/** Returns the minimum of each figure over several runs, because interference only ever adds time. */
async function fastestOf(title: string, measure: () => Promise<Timing>): Promise<Timing> {
  const all: Timing[] = [];
  for (let i = 0; i < values.runs; i++) {
    all.push(await measure());
    console.error(`  ${title}: ${timingText(all.at(-1) as Timing)}`);
  }
  return {
    seconds: Math.min(...all.map((timing) => timing.seconds)),
    cpuSeconds: Math.min(...all.map((timing) => timing.cpuSeconds)),
  };
}

function row(what: string, value: string, goal = ''): void {
  console.log(`| ${what} | ${value} | ${goal} |`);
}

function timingText(timing: Timing): string {
  return `${seconds(timing.seconds)} (${timing.cpuSeconds.toFixed(1)} s of CPU)`;
}

function seconds(value: number): string {
  return `${value.toFixed(1)} s`;
}

function megabytes(bytes = Number.NaN): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
