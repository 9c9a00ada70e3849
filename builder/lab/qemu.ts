// Starts QEMU and connects to its monitor, serial console and command channel.

import { spawn, type ChildProcess } from 'node:child_process';
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import type { Duplex, Readable, Writable } from 'node:stream';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { Channel } from './channel.ts';
import { endsWithUs } from '../host/ends-with-us.ts';
import { commandLine, FD, OVMF } from './command-line.ts';
import { ConsoleTail } from './console-tail.ts';
import { Qmp } from './qmp.ts';
import type { InitrdPart, Vm, VmExit, VmSpec, VmTools } from './types.ts';
import { largeTmp } from '../host/large-tmp.ts';

const MAX_STDERR_LENGTH = 4000;
const EXIT_TIMEOUT_MS = 2000;
const SHUTDOWN_REASONS: Readonly<Record<string, string>> = { 'guest-reset': 'restarts', 'guest-shutdown': 'is off' };

/**
 * Powers on a virtual PC. QEMU never outlives its owner: it is killed on disposal, at the time limit, and by the kernel
 * when this process dies. Its files are unlinked, so even a crash leaves nothing behind.
 * @throws PlumpError PLUMP_VM with QEMU's error output if it fails to start.
 */
export async function startVm(spec: VmSpec, tools: VmTools): Promise<Vm> {
  await using stack = new AsyncDisposableStack();
  await using files = await ownFiles(spec, tools);
  const command = [tools.qemu.file, ...tools.qemu.args, ...commandLine(spec, tools)];
  const child = launch(command, tools, files);
  const poweredOn = performance.now();
  const exited = exitOf(child);
  stack.defer(() => stop(child, exited));
  const limit = setTimeout(() => child.kill('SIGKILL'), spec.timeLimitSeconds * 1000);
  stack.defer(() => clearTimeout(limit));
  const console = new ConsoleTail(child.stdout as Readable, child.stdin as Writable);
  const channel = stack.use(new Channel(child.stdio[FD.channel] as Duplex));
  const qmp = stack.use(await greet(child, exited));
  // The kernel's own last words reach the serial port only if its arguments ask for that.
  qmp.onEvent(({ event, data }) => {
    const what = event === 'SHUTDOWN' ? SHUTDOWN_REASONS[String(data['reason'])] : undefined;
    if (what !== undefined) console.insert(`\r\nQEMU: the PC ${what}\r\n`);
  });
  const owned = stack.move();
  let ended: VmExit | undefined;
  void exited.then((exit) => (ended = exit));
  return {
    spec,
    pid: child.pid ?? 0,
    qmp,
    console,
    channel,
    exited,
    poweredOn,
    command,
    get ended() {
      return ended;
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** The private files of a VM: its firmware variables and its concatenated initrd. */
interface OwnFiles extends AsyncDisposable {
  readonly variables: FileHandle | undefined;
  readonly initrd: FileHandle | undefined;
}

async function ownFiles(spec: VmSpec, tools: VmTools): Promise<OwnFiles> {
  const initrds = spec.kernel?.initrds ?? [];
  const variables =
    spec.firmware === 'bios' ? undefined : await concatenate([tools.path(OVMF[spec.firmware].variables)]);
  const initrd = initrds.length === 0 ? undefined : await concatenate(initrds);
  const close = async () => {
    await variables?.close();
    await initrd?.close();
  };
  return { variables, initrd, [Symbol.asyncDispose]: close };
}

/**
 * Concatenates the parts into an unlinked file. Each is aligned to four bytes, because the kernel finds an uncompressed
 * archive after a compressed one only at such an offset.
 */
async function concatenate(parts: readonly InitrdPart[]): Promise<FileHandle> {
  const directory = await mkdtemp(path.join(largeTmp(), 'plumpos-vm-'));
  const file = await open(path.join(directory, 'file'), 'w+', 0o600);
  await rm(directory, { recursive: true });
  let end = 0;
  for (const part of parts) {
    end = Math.ceil(end / 4) * 4;
    for await (const chunk of chunksOf(part)) {
      await file.write(chunk, 0, chunk.length, end);
      end += chunk.length;
    }
  }
  return file;
}

function chunksOf(part: InitrdPart): AsyncIterable<Uint8Array> | readonly Uint8Array[] {
  return typeof part === 'string' ? (createReadStream(part) as AsyncIterable<Buffer>) : [part];
}

/** QEMU gets its own process group, so that Ctrl-C does not reach it and this process can stop it in order. */
function launch(command: readonly string[], tools: VmTools, files: OwnFiles): ChildProcess {
  const [file, ...args] = endsWithUs(command, 'KILL');
  return spawn(file, args, {
    stdio: ['pipe', 'pipe', 'pipe', 'pipe', 'pipe', files.variables?.fd ?? 'ignore', files.initrd?.fd ?? 'ignore'],
    env: { ...process.env, ...tools.qemu.env },
    detached: true,
  });
}

function exitOf(child: ChildProcess): Promise<VmExit> {
  let stderr = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    stderr = (stderr + chunk.toString()).slice(-MAX_STDERR_LENGTH);
  });
  return new Promise((resolve) => {
    child.once('error', (error) => resolve({ code: 127, signal: null, stderr: error.message }));
    child.once('close', (code, signal) => resolve({ code, signal, stderr: stderr.trim() }));
  });
}

async function greet(child: ChildProcess, exited: Promise<VmExit>): Promise<Qmp> {
  try {
    return await Qmp.open(child.stdio[FD.qmp] as Duplex);
  } catch (cause) {
    // If QEMU rejects its command line, its stderr explains why. That output is complete once it has exited.
    const exit = await Promise.race([exited, wait(EXIT_TIMEOUT_MS, undefined, { ref: false })]);
    if (exit === undefined) throw cause;
    const reason = exit.stderr.replaceAll(/^\S*qemu-system-x86_64: (?:-\w+ \{.*\}: )?/gm, '');
    throw new PlumpError('PLUMP_VM', `QEMU failed to start: ${reason || `exit status ${exit.code}`}`, { cause });
  }
}

async function stop(child: ChildProcess, exited: Promise<VmExit>): Promise<void> {
  child.kill('SIGKILL');
  await exited;
}
