// `plumpos boot`: boots an image in one virtual PC and reports how far the boot gets.

import path from 'node:path';
import { pasteable } from '#runtime/common/cli/called.ts';
import { EXIT, messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import type { Status } from '#runtime/common/model/member/status.ts';
import { defineVerb, type Io, type VerbInput } from '#runtime/common/cli/verb.ts';
import { cacheFolder } from '../cache/cache-folder.ts';
import { type Boot, bootImage, joinArgument } from '../lab/boot-image.ts';
import { type BootRequest, checkBootRequest, checkFirmware } from '../lab/boot-request.ts';
import type { VmTools } from '../lab/types.ts';
import { attachTerminal } from '../lab/attach-terminal.ts';
import { chooseAccelerator } from '../lab/kvm-probe.ts';
import { readFirstKernel, readOwnImage } from '../lab/own-image.ts';
import { openVmTools } from '../lab/vm-tools.ts';
import { ARCHES, DEFAULT_CPU, OUTPUTS } from '../plan/arch.ts';
import { smokeTest } from '../lab/smoke-test.ts';

const OPTIONS = {
  arch: {
    type: 'choice',
    choices: ARCHES,
    help: 'start the image for this architecture; i586 is final/plumpos-i586.iso',
  },
  firmware: {
    type: 'choice',
    choices: ['bios', 'uefi', 'secureboot'],
    default: 'bios',
    help: 'the firmware of the PC',
  },
  medium: { type: 'choice', choices: ['cd', 'usb', 'pxe', 'kernel'], default: 'cd', help: 'the boot medium' },
  memory: { type: 'integer', value: 'MB', default: 512, min: 16, help: 'RAM of the PC' },
  nics: { type: 'integer', value: 'N', default: 1, min: 0, help: 'number of NICs, each on a separate network' },
  'nic-model': {
    type: 'string',
    value: 'NAME',
    help: 'NIC model, e.g. e1000, rtl8139, pcnet (default: virtio-net-pci; e1000e with --smoke)',
  },
  cpu: {
    type: 'string',
    value: 'MODEL',
    help: 'CPU model, e.g. core2duo, Nehalem, max (default: qemu64; pentium for i586)',
  },
  until: { type: 'choice', choices: ['ready', 'joined'], help: 'exit when the agent reaches this phase' },
  smoke: { type: 'flag', help: 'prove the image: two PCs boot it from sticks, run a job and move it' },
  timeout: {
    type: 'number',
    value: 'SECONDS',
    min: 1,
    help: 'give up after this time (default: 300 with --until, 900 with --smoke)',
  },
  'no-dhcp': { type: 'flag', help: 'no DHCP server on the networks' },
  kernel: { type: 'string', value: 'NAME', help: "a kernel of the image's menu (default: the first)" },
  append: { type: 'string', value: 'ARGS', default: '', help: 'additional kernel arguments' },
  json: { type: 'flag', help: 'print one JSON event per line; the last one is the result' },
} as const;

type Input = VerbInput<typeof OPTIONS>;

/** Default time limit without --until, so that a forgotten PC does not run forever. */
const MAX_SECONDS = 7200;
const SMOKE_DIRECTORY = 'plumpos-smoke';

export const bootVerb = defineVerb({
  name: 'boot',
  group: 'On the workstation',
  summary: 'start the image in a virtual PC',
  words: '[ISO]',
  maxWords: 1,
  details: [
    'ISO defaults to final/plumpos.iso. The media pxe and kernel use the pxe/ directory beside it, and the join code',
    'in ./cluster.key if that exists. The serial console appears on the terminal; Ctrl-C stops the PC.',
    '--kernel and --append are typed at the menu (BIOS, CD and USB), put in the script (pxe) or given to QEMU (kernel).',
    `If --smoke fails, it leaves the screens and logs of its PCs in ./${SMOKE_DIRECTORY}.`,
  ].join('\n'),
  examples: [
    'plumpos boot',
    'plumpos boot --smoke',
    'plumpos boot --arch i586 --memory 64 --nic-model ne2k_pci',
    'plumpos boot --firmware uefi --medium usb --until joined',
    "plumpos boot --no-dhcp --append 'plumpos.ip=eth0:10.1.0.7/24'",
  ],
  options: OPTIONS,
  async run(input) {
    const { values, io } = input;
    const event = (fields: object) => values.json && io.out(`${JSON.stringify(fields)}\n`);
    if (values.smoke) return await smoke(input, event);
    await using stack = new AsyncDisposableStack();
    let boot: Boot | undefined;
    try {
      const { request, tools } = await prepare(input);
      boot = stack.use(await bootImage(request, tools, (reached) => event({ event: 'phase', ...reached })));
      if (!values.json) stack.use(attachTerminal(boot.vm, values.until === undefined));
      const status = await follow(boot, input);
      event({ event: 'result', ok: true, ...resultOf(boot, input, status) });
      if (!values.json) io.err(`\n${boot.watch.phase} after ${boot.watch.reached.at(-1)?.seconds} s`);
      return EXIT.done;
    } catch (error) {
      if (boot !== undefined && !io.signal.aborted) explain(boot, input, io);
      event({ event: 'result', ok: false, ...resultOf(boot, input, undefined), ...failure(error) });
      throw error;
    }
  },
});

async function smoke(input: Input, event: (fields: object) => void): Promise<number> {
  const { values, io } = input;
  try {
    if (values.until !== undefined || values.nics !== 1 || ['pxe', 'kernel'].includes(values.medium))
      throw new PlumpError('PLUMP_USAGE', '--smoke cannot be used with --until, --nics or a medium other than usb');
    const { request, tools } = await prepare(input);
    const directory = path.resolve(io.cwd, SMOKE_DIRECTORY);
    const signal = AbortSignal.any([io.signal, AbortSignal.timeout(Math.ceil(seconds(values) * 1000))]);
    const onStep = (step: string) => (values.json ? event({ event: 'step', step }) : io.err(`${step} ...`));
    await smokeTest(request, tools, { directory, signal, onStep });
  } catch (error) {
    event({ event: 'result', ok: false, ...failure(error) });
    throw error;
  }
  event({ event: 'result', ok: true });
  if (!values.json) io.out('The image works: the job has moved, and its result is right.\n');
  return EXIT.done;
}

async function prepare(input: Input): Promise<{ request: BootRequest; tools: VmTools }> {
  const { io } = input;
  const given = await requestOf(input);
  checkBootRequest(given);
  const request = await forImage(given, input.values);
  const tools = await openVmTools({ env: io.env, signal: io.signal, notice: (text) => io.err(text) });
  const accel = await chooseAccelerator(tools, cacheFolder(io.env), io.env, () => readFirstKernel(request.iso));
  io.signal.throwIfAborted();
  return { request: { ...request, accel }, tools };
}

/** Chooses the TFTP root and the default CPU by the architecture of the image. */
async function forImage(request: BootRequest, { arch: wanted, smoke: isSmoke }: Input['values']): Promise<BootRequest> {
  if (wanted !== undefined) checkFirmware(wanted, request.firmware);
  const { arch } = await readOwnImage(request.iso);
  if (wanted !== undefined && wanted !== arch)
    throw new PlumpError('PLUMP_IMAGE', `${request.iso} is an image for ${arch}, not for ${wanted}`, {
      hint: 'leave out --arch or the name of the image',
    });
  checkFirmware(arch, request.firmware);
  if (isSmoke && arch === 'i586')
    throw new PlumpError('PLUMP_USAGE', '--smoke needs a 64-bit image, because jobs do not move on 32-bit PCs', {
      hint: 'use --until joined',
    });
  const pxe = path.join(path.dirname(request.iso), OUTPUTS[arch].pxe);
  return { ...request, pxe, cpu: request.cpu ?? DEFAULT_CPU[arch] };
}

async function requestOf({ values, positionals, io }: Input): Promise<BootRequest> {
  const iso = path.resolve(io.cwd, positionals[0] ?? `final/${OUTPUTS[values.arch ?? 'amd64'].iso}`);
  if (values.nics === 0 && values.until === 'joined')
    throw new PlumpError('PLUMP_USAGE', '--until joined cannot be used with --nics 0: a node needs a NIC to join', {
      hint: 'use --until ready',
    });
  const fromNetwork = values.medium === 'pxe' || values.medium === 'kernel';
  const join =
    fromNetwork && !/\bplumpos\.join=/.test(values.append) ? await joinArgument(path.join(io.cwd, 'cluster.key')) : '';
  return {
    iso,
    pxe: path.join(path.dirname(iso), 'pxe'),
    firmware: values.firmware,
    medium: values.medium,
    memoryMB: values.memory,
    nics: values.nics,
    nicModel: values['nic-model'] ?? (values.smoke ? 'e1000e' : 'virtio-net-pci'),
    cpu: values.cpu,
    noDhcp: values['no-dhcp'],
    kernel: values.kernel,
    append: [values.append.trim(), join].filter((part) => part !== '').join(' '),
    accel: 'tcg',
    timeLimitSeconds: seconds(values) + 60,
  };
}

function seconds(values: Input['values']): number {
  return values.timeout ?? (values.smoke ? 900 : values.until === undefined ? MAX_SECONDS : 300);
}

/** Waits for the phase given by --until or, without that option, until the PC powers off. */
async function follow(boot: Boot, { values, io }: Input): Promise<Status | undefined> {
  const limit = seconds(values);
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), limit * 1000);
  const signal = AbortSignal.any([io.signal, timeout.signal]);
  try {
    if (values.until !== undefined) return await boot.watch.until(values.until, signal);
    let last: Status | undefined;
    const watched = boot.watch.until('joined', signal).then(
      (status) => void (last = status),
      (error: unknown) => {
        // After the firmware phase the PC keeps running, because its console shows the error and may be useful.
        if (boot.watch.phase === 'firmware') throw error;
      },
    );
    const exit = await Promise.race([boot.vm.exited, aborted(signal), watched.then(() => boot.vm.exited)]);
    if (exit.code !== 0) throw new PlumpError('PLUMP_VM', `QEMU ended: ${exit.stderr || `by ${exit.signal}`}`);
    return last;
  } catch (error) {
    if (!timeout.signal.aborted || io.signal.aborted) throw error;
    const message = `not ${values.until ?? 'off'} within ${limit} s: the boot got as far as '${boot.watch.phase}'`;
    const failedChecks = await boot.watch.failedChecks();
    throw new PlumpError('PLUMP_TIMEOUT', message, failedChecks === '' ? {} : { hint: failedChecks });
  } finally {
    clearTimeout(timer);
  }
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason as Error);
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}

/** Returns the fields of a `result` event. `seconds` is the time from power-on to the last phase reached. */
function resultOf(boot: Boot | undefined, { values }: Input, status: Status | undefined): object {
  const { firmware, medium } = values;
  const known = status && {
    secureBoot: status.secureBoot,
    kernel: status.kernel,
    image: status.image,
    nics: status.nics,
    address: status.nics.find((nic) => nic.address !== undefined)?.address,
    overlay: status.overlay,
  };
  return { firmware, medium, phase: boot?.watch.phase, seconds: boot?.watch.reached.at(-1)?.seconds, ...known };
}

function failure(error: unknown): object {
  return { error: messageOf(error), ...(error instanceof PlumpError ? { code: error.code } : {}) };
}

function explain(boot: Boot, input: Input, io: Io): void {
  io.err('');
  io.err(`The boot got as far as '${boot.watch.phase}'. Last lines of the console:`);
  for (const line of boot.vm.console.lines) io.err(`  | ${line}`);
  io.err(pasteable(`To see it again: ${replay(input)}`, io.env));
}

/** Returns a command line that repeats this boot. Options with default values are left out. */
function replay({ values, positionals }: Input): string {
  const args = ['plumpos boot', ...positionals.map(quote)];
  for (const [name, spec] of Object.entries(OPTIONS)) {
    const value = values[name as keyof typeof values];
    if (name === 'json' || value === undefined || value === false || ('default' in spec && value === spec.default))
      continue;
    args.push(value === true ? `--${name}` : `--${name} ${quote(String(value))}`);
  }
  return args.join(' ');
}

function quote(word: string): string {
  return /^[\w./:=+-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
