// `plumpos lab up`: validates the options, builds the image if it is missing and starts a lab in the background.

import { existsSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { pasteable } from '#runtime/common/cli/called.ts';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb, type Io, type VerbInput } from '#runtime/common/cli/verb.ts';
import { checkFirmware } from '../../lab/boot-request.ts';
import { isLabRunning } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { type LabSettings, perMachine } from '../../lab/control/lab-settings.ts';
import { startLabProcess } from '../../lab/control/start-room.ts';
import { HEAD_KINDS } from '../../lab/head/packages.ts';
import { checkChoices, memoryOf } from '../../lab/room/machine-spec.ts';
import { namesIn } from '../../lab/room/per-name.ts';
import { allSeats, checkNumber, nodeNames, type Seat } from '../../lab/room/seats.ts';
import { sourceNewerThan } from '../../lab/stale-image.ts';
import { type Arch, OUTPUTS } from '../../plan/arch.ts';
import { machineTable } from './machine-table.ts';
import { parseCount } from './words.ts';
import { isIPv4 } from 'node:net';

const OPTIONS = {
  iso: { type: 'string', value: 'FILE', help: 'the image (default: final/plumpos.iso, built if it is missing)' },
  native: { type: 'flag', help: 'run the machines as containers on this kernel, at native speed (needs root)' },
  head: { type: 'integer', value: 'M', implied: '1', default: 0, min: 0, help: 'number of heads (Debian PCs)' },
  'head-suite': {
    type: 'choice',
    choices: ['trixie', 'bookworm'],
    help: 'the Debian suite of the heads (default: trixie)',
  },
  'head-kind': {
    type: 'choice',
    choices: HEAD_KINDS,
    help: 'a desktop has NetworkManager, ufw, AppArmor and Yama (default: server)',
  },
  'no-join': { type: 'flag', help: 'do not join the heads; run sudo plumpos join on them yourself' },
  arch: { type: 'list', value: '[NAME=]ARCH', help: 'amd64 (default) or i586: a 32-bit node, from plumpos-i586.iso' },
  memory: { type: 'list', value: '[NAME=]MB', help: 'RAM of a machine (nodes 256, with UEFI 400; heads 768)' },
  nics: { type: 'integer', value: 'K', default: 1, min: 1, help: 'NICs per machine, on K network segments' },
  'nic-model': { type: 'list', value: '[NAME=]MODEL', help: "a node's NICs, e.g. e1000, ne2k_pci (default: virtio)" },
  'one-segment': { type: 'flag', help: 'put all NICs on one segment' },
  network: { type: 'string', value: 'A.B.C.0/24', help: 'the network of the first segment (default: 10.77.0.0/24)' },
  mtu: { type: 'list', value: '[NAME=]BYTES', help: "MTU of a machine's NICs (default 1500; jumbo frames: 9000)" },
  loss: { type: 'list', value: '[NAME=]PERCENT', help: 'drop this share of the frames to a machine' },
  delay: { type: 'list', value: '[NAME=]MS', help: 'delay each frame to a machine' },
  kernel: { type: 'string', value: 'NAME', help: "the nodes' kernel, if the image has several" },
  cpu: {
    type: 'list',
    value: '[NAME=]MODEL',
    help: 'CPU model, e.g. Nehalem, core2duo, max (default qemu64,+rdrand; i586: pentium)',
  },
  cpus: { type: 'list', value: '[NAME=]COUNT', help: 'number of CPUs of a machine (default 1)' },
  threads: { type: 'list', value: '[NAME=]COUNT', help: 'how many of those CPUs share a core (needs an Intel --cpu)' },
  speed: { type: 'list', value: '[NAME=]FRACTION', help: 'slow a machine down: at 0.5 it runs half of the time' },
  disk: { type: 'list', value: 'NAME=FILE', help: 'attach a raw disk to a node, e.g. to check that it is unchanged' },
  firmware: { type: 'choice', choices: ['bios', 'uefi', 'secureboot'], default: 'bios', help: 'node firmware' },
  medium: { type: 'list', value: '[NAME=]MEDIUM', help: 'boot medium: kernel (default), cd, usb or pxe' },
  append: { type: 'string', value: 'ARGS', default: '', help: 'additional kernel arguments (--medium kernel)' },
  capture: { type: 'string', value: 'FILE', help: 'write every frame of the network to a pcap file' },
  life: { type: 'number', value: 'MINUTES', default: 120, min: 0.1, help: 'stop the lab after this time' },
  json: { type: 'flag', help: 'print the machines as a JSON array' },
} as const;

const VIRTUAL_OPTIONS = [
  'head-kind',
  'arch',
  'memory',
  'nic-model',
  'network',
  'loss',
  'delay',
  'kernel',
  'cpu',
  'threads',
  'disk',
  'firmware',
  'medium',
  'capture',
] as const;

const root = path.resolve(import.meta.dirname, '../../..');

export const upVerb = defineVerb({
  name: 'up',
  group: 'Lab',
  summary: 'start a lab of N nodes and optional heads, and wait until all have joined',
  words: 'N',
  maxWords: 1,
  details: [
    'N may be 0. The lab has its own DHCP server and no route to the outside. Options with [NAME=] may be repeated,',
    'once per machine. Building the image for heads takes a few minutes and downloads about 150 MB; it is then cached.',
  ].join('\n'),
  examples: [
    'plumpos lab up 3 --head',
    'sudo plumpos lab up 50 --head --native',
    'plumpos lab up 2 --nics 3 --memory n2=384',
    'plumpos lab up 1 --medium pxe',
    'plumpos lab up 2 --head --arch n2=i586 --memory n2=64',
  ],
  options: OPTIONS,
  async run(input) {
    const { values, io } = input;
    const settings = settingsOf(input);
    checkSettings(settings, io);
    if (settings.native) checkNative(values);
    if (await isLabRunning(settings.folder)) throw alreadyRunningError();
    if (values.iso === undefined) await prepareImages(settings, io);
    const machines = await startLabProcess(settings, io.env, io.signal, (text) => io.err(text));
    io.out(values.json ? `${JSON.stringify(machines)}\n` : machineTable(machines));
    io.err(pasteable(nextCommand(machines.map(({ name }) => name)), io.env));
    return EXIT.done;
  },
});

/**
 * Prints a notice for options that name a machine that the lab does not have yet.
 * @throws PlumpError PLUMP_USAGE for invalid settings.
 */
function checkSettings(settings: LabSettings, io: Io): void {
  const { nodes, heads, wiring, memory, cpu, cpus, speed, mtu, loss, delay, disk, arch, medium, nicModel } = settings;
  checkNumber('node', nodes);
  checkNumber('head', heads);
  const machines = perMachine(settings);
  const choicesOf = (name: string) => ({ ...settings, medium: machines.medium(name) });
  // A lab without nodes is checked as if it had one, so that a mistake shows before `lab add`.
  for (const name of nodeNames(wiring).slice(0, Math.max(1, nodes))) {
    checkChoices(choicesOf(name));
    checkFirmware(machines.arch(name), settings.firmware);
  }
  const seats = new Map(allSeats(wiring).map((seat) => [seat.name, seat]));
  const isInUse = ({ kind, number }: Seat) => number <= (kind === 'node' ? nodes : heads);
  for (const name of namesIn([
    ...memory,
    ...cpu,
    ...cpus,
    ...settings.threads,
    ...speed,
    ...mtu,
    ...loss,
    ...delay,
    ...disk,
    ...arch,
    ...medium,
    ...nicModel,
  ])) {
    const seat = seats.get(name);
    if (seat === undefined)
      throw new PlumpError('PLUMP_USAGE', `'${name}' is not a valid name for a lab machine`, {
        hint: 'nodes are n1, n2 …; heads head, head2 …',
      });
    if (seat.kind === 'head' && namesIn([...arch, ...medium, ...nicModel]).includes(name))
      throw new PlumpError('PLUMP_USAGE', `${name} is a head: --arch, --medium and --nic-model apply only to nodes`);
    if (!isInUse(seat)) io.err(`${name} is not in this lab yet; its options take effect when 'lab add' adds it`);
  }
  for (const arg of disk) checkDisk(arg);
  for (const seat of seats.values().filter(isInUse)) {
    memoryOf(seat, machines.memory(seat.name), choicesOf(seat.name));
    checkThreads(seat.name, machines.cpus(seat.name), machines.threads(seat.name));
  }
}

function checkThreads(name: string, cpus = 1, threads = 1): void {
  if (cpus % threads !== 0)
    throw new PlumpError('PLUMP_USAGE', `--threads ${threads} does not divide the CPUs of ${name}, which has ${cpus}`, {
      hint: `use --cpus ${name}=${2 * threads}, for example`,
    });
}

/** @throws PlumpError PLUMP_USAGE for an option that needs a virtual PC, PLUMP_DENIED without root. */
function checkNative(values: VerbInput<typeof OPTIONS>['values']): void {
  const isGiven = (name: (typeof VIRTUAL_OPTIONS)[number]) =>
    name === 'firmware' ? values.firmware !== 'bios' : (values[name]?.length ?? 0) > 0;
  const given = VIRTUAL_OPTIONS.find(isGiven);
  if (given !== undefined)
    throw new PlumpError('PLUMP_USAGE', `--${given} needs virtual PCs`, { hint: `leave out --native or --${given}` });
  if (process.getuid?.() !== 0)
    throw new PlumpError('PLUMP_DENIED', 'a native lab needs root', { hint: 'use sudo, or leave out --native' });
}

function checkDisk(arg: string): void {
  const [, file] = /^n\d+=(.+)$/.exec(arg) ?? [];
  if (file === undefined)
    throw new PlumpError('PLUMP_USAGE', `--disk ${arg}: the value must start with the name of a node`, {
      hint: 'use --disk n1=FILE; heads cannot be given a disk',
    });
  if (!existsSync(file)) throw new PlumpError('PLUMP_INPUT', `disk image ${file} does not exist`);
}

function settingsOf({ values, positionals, io }: VerbInput<typeof OPTIONS>): LabSettings {
  const [nodes] = positionals;
  if (nodes === undefined)
    throw new PlumpError('PLUMP_USAGE', 'lab up needs the number of nodes', { hint: 'plumpos lab up 2 --head' });
  const { head, memory, cpu, cpus, speed, mtu, loss, delay, disk, firmware, medium, kernel, append, capture } = values;
  const absolute = (file: string) => path.resolve(io.cwd, file);
  return {
    folder: labDirectory(io.env),
    iso: absolute(values.iso ?? 'final/plumpos.iso'),
    keyFile: absolute('cluster.key'),
    native: values.native,
    nodes: parseCount(nodes, 'N'),
    heads: head,
    headSuite: values['head-suite'],
    headKind: values['head-kind'],
    noJoin: values['no-join'],
    wiring: { nics: values.nics, oneSegment: values['one-segment'], network: networkOf(values.network, values.nics) },
    arch: values.arch,
    nicModel: values['nic-model'],
    memory,
    cpu,
    cpus,
    threads: values.threads,
    speed,
    mtu,
    loss,
    delay,
    disk: disk.map((arg) => arg.replace(/(?<==).+$/, absolute)),
    firmware,
    medium,
    kernel,
    append,
    capture: capture === undefined ? undefined : absolute(capture),
    lifeSeconds: values.life * 60,
  };
}

function networkOf(text: string | undefined, nics: number): string | undefined {
  if (text === undefined) return undefined;
  const [, network, last] = /^(\d+\.\d+\.(\d+))\.0\/24$/.exec(text) ?? [];
  if (isIPv4(`${network}.0`) && Number(last) + nics <= 256) return network;
  throw new PlumpError('PLUMP_USAGE', `--network takes a network such as 192.168.1.0/24, not '${text}'`);
}

function alreadyRunningError(): PlumpError {
  return new PlumpError('PLUMP_BUSY', 'a lab is already running', {
    hint: 'plumpos lab down stops it; a second lab needs its own directory: PLUMPOS_LAB=DIR',
  });
}

/** Builds the images that are missing, and says so if the sources have changed since the last build. */
async function prepareImages(settings: LabSettings, io: Io): Promise<void> {
  const { arch } = perMachine(settings);
  for (const one of new Set<Arch>(['amd64', ...nodeNames(settings.wiring).map(arch)]))
    if (!existsSync(path.join(path.dirname(settings.iso), OUTPUTS[one].iso))) await build(one, io);
  const newer = sourceNewerThan(settings.iso, root, io.cwd);
  if (newer === undefined) return;
  io.err(pasteable(`the image is older than ${path.relative(io.cwd, newer)}; to update it: plumpos build`, io.env));
}

/** Runs `plumpos build`. Its output goes to stderr, because our stdout carries data. */
async function build(arch: Arch, io: Io): Promise<void> {
  const args = arch === 'amd64' ? ['build'] : ['build', '--arch', arch];
  io.err(pasteable(`there is no final/${OUTPUTS[arch].iso} yet: plumpos ${args.join(' ')}`, io.env));
  const run = await execa(path.join(root, 'plumpos'), args, {
    cwd: io.cwd,
    stdin: 'ignore',
    stdout: 2,
    stderr: 'inherit',
    reject: false,
    cancelSignal: io.signal,
    forceKillAfterDelay: 20_000,
  });
  io.signal.throwIfAborted();
  if (run.exitCode !== 0) throw new PlumpError('PLUMP_IMAGE', 'there is no image: the build failed (see above)');
}

function nextCommand([first]: readonly string[]): string {
  return first === undefined ? 'next: plumpos lab add' : `next: plumpos lab exec ${first} -- plumpos nodes`;
}
