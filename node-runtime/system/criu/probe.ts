// Tests a CRIU binary by dumping and restoring a tiny process (system/criu/native/criu-probe) through the agent's page server.
import { appendFileSync, mkdirSync, rmSync } from 'node:fs';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { BulkSocket } from '../linux/net/bulk-socket.ts';
import { runShim } from '../linux/process/shim.ts';
import { summarizeErrors } from './log-errors.ts';
import { pageImages } from './wire/page-server.ts';

/** `inconclusive` means that the probe timed out or was killed, which says nothing about CRIU. */
export type ProbeResult =
  { readonly outcome: 'works' } | { readonly outcome: 'fails' | 'inconclusive'; readonly reason: string };

/** Where and how the probe runs. */
export interface ProbeOptions {
  /** The path of criu-probe. */
  readonly program: string;
  /** A scratch directory for the images. The probe creates and removes it. */
  readonly directory: string;
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 120_000;
/** The exit statuses of criu-probe that mean a definite failure. */
const FAILURES: Readonly<Record<number, string>> = {
  1: 'the test process could not be started',
  2: 'the test dump failed',
  3: 'the test restore failed',
  4: 'the test process did not survive its restore',
};

/** Runs the probe with this CRIU binary. It needs root and never throws. */
export async function probeCriu(criu: string, options: ProbeOptions): Promise<ProbeResult> {
  const { program, directory, timeoutMs = TIMEOUT_MS } = options;
  try {
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { mode: 0o700 });
    using _scratch = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }) };
    let receiving: Promise<unknown> = Promise.resolve();
    const channel = (stream: BulkSocket) => {
      receiving = receivePages(stream, directory);
    };
    const { status, err } = await runShim({ program, args: [directory, criu], timeoutMs, channel });
    const pageError = await receiving;
    if (status === 0) return { outcome: 'works' };
    const failure = FAILURES[status ?? -1];
    if (failure === undefined) return { outcome: 'inconclusive', reason: 'the test timed out or was killed' };
    // A full /run is the agent's problem, not CRIU's.
    if (pageError !== undefined && !(pageError instanceof PlumpError)) throw pageError;
    const cause = summarizeErrors(err) || (err.trim().split('\n').at(-1) ?? '');
    return { outcome: 'fails', reason: cause === '' ? failure : `${failure}: ${cause}` };
  } catch (error) {
    return { outcome: 'inconclusive', reason: messageOf(error) };
  }
}

/** Writes each image before CRIU gets its next reply, so all exist when the dump ends. Returns the error, if any. */
async function receivePages(stream: BulkSocket, directory: string): Promise<unknown> {
  let socketFailed = false;
  // CRIU reports its own reason when it closes the socket early.
  stream.on('error', () => (socketFailed = true));
  try {
    for await (const image of pageImages(stream.chunks(), (bytes) => void stream.write(bytes)))
      for await (const piece of image.content()) appendFileSync(`${directory}/${image.name}`, piece);
    return undefined;
  } catch (error) {
    stream.destroy();
    return socketFailed ? undefined : error;
  }
}
