// The smoke test of an image: two virtual PCs boot it from sticks, run a job across their cable and move it.
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import { encodeJoinCode, SECRET_BYTES } from '#runtime/common/model/join-code.ts';
import type { Status } from '#runtime/common/model/member/status.ts';
import { PATHS } from '#runtime/common/model/paths.ts';
import { type Boot, bootImage } from './boot-image.ts';
import type { BootRequest } from './boot-request.ts';
import { readOwnImage } from './own-image.ts';
import { LabNetwork } from './room/network.ts';
import { seat } from './room/seats.ts';
import type { VmTools } from './types.ts';

/** The job computes a sum on the other PC, and writes it into a file of its home after the move. */
const JOB = `cd
plumpos run --on "$1" sh -c 'sum=$(seq 99999 | md5sum); echo started; until [ -e moved ]; do sleep 1; done; echo "$sum" >sum' \\
  </dev/null >started &
until [ -s started ]; do kill -0 $! 2>/dev/null || exit; sleep 1; done
plumpos migrate $! home && touch moved && wait $! && seq 99999 | md5sum | cmp - sum`;

export interface SmokeOptions {
  /** It gets the screens and logs after a failure. */
  readonly directory: string;
  readonly signal: AbortSignal;
  onStep(text: string): void;
}

/** @throws PlumpError with the step that has failed */
export async function smokeTest(request: BootRequest, tools: VmTools, options: SmokeOptions): Promise<void> {
  const { directory, signal } = options;
  await using stack = new AsyncDisposableStack();
  const sockets = await mkdtemp(path.join(os.tmpdir(), 'plumpos-smoke-'));
  stack.defer(() => rm(sockets, { recursive: true, force: true }));
  // The cable leads nowhere else, so an image with a real key cannot reach its real cluster.
  const network = new LabNetwork(1, sockets);
  const powerOn = async (number: number) => {
    const { ports, nics } = await network.cables(seat('node', number, { nics: 1, oneSegment: false }));
    for (const port of ports) stack.use(port);
    return stack.use(await bootImage({ ...request, medium: 'usb', cables: nics }, tools, () => {}));
  };
  const pcs = [await powerOn(1), await powerOn(2)] as const;
  let current = '';
  const step = (text: string) => options.onStep((current = text));
  try {
    await runSteps(pcs, (await readOwnImage(request.iso)).join !== undefined, step, signal);
  } catch (cause) {
    const isTimeout = (signal.reason as Error | undefined)?.name === 'TimeoutError';
    if (signal.aborted && !isTimeout) throw cause;
    await mkdir(directory, { recursive: true });
    for (const [i, pc] of pcs.entries()) await keepEvidence(pc, path.join(directory, `pc${i + 1}`));
    const why = isTimeout ? 'the time is up' : messageOf(cause);
    throw new PlumpError(isTimeout ? 'PLUMP_TIMEOUT' : 'PLUMP_VM', `the smoke test failed while ${current}: ${why}`, {
      hint: `the screens and logs of both PCs are in ${directory}`,
      cause,
    });
  }
}

async function runSteps(
  pcs: readonly [Boot, Boot],
  hasKey: boolean,
  step: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  step('booting two PCs from sticks');
  await Promise.all(pcs.map(({ watch }) => watch.until('ready', signal)));
  step('forming a cluster');
  const body = { code: encodeJoinCode(randomBytes(SECRET_BYTES)) };
  if (!hasKey)
    for (const { vm } of pcs) await vm.channel.request(PATHS.agentSocket, '/v1/join', { method: 'POST', body });
  for (const pc of pcs) await untilStatus(pc, ({ members }) => members > 1, signal);
  step('testing CRIU');
  const isTested = ({ migration }: Status) => migration !== undefined && migration.state !== 'untested';
  const statuses = await Promise.all(pcs.map((pc) => untilStatus(pc, isTested, signal)));
  const failed = statuses.find(({ migration }) => migration?.state !== 'works');
  if (failed !== undefined) throw new Error(failed.migration?.reason);
  step('running a job on the second PC and moving it to the first');
  const argv = ['su', 'plump', '-s', '/bin/sh', '-c', JOB, 'sh', statuses[1]?.name ?? ''];
  const { status, stdout, stderr } = await pcs[0].vm.channel.exec(argv, { signal, timeoutMs: 2 ** 30 });
  if (status !== 0) throw new Error(String(stderr.length > 0 ? stderr : stdout).trim());
}

async function untilStatus({ watch }: Boot, isDone: (status: Status) => boolean, signal: AbortSignal): Promise<Status> {
  for (;;) {
    const status = await watch.until('joined', signal);
    if (isDone(status)) return status;
    await wait(1000, undefined, { signal });
  }
}

/** Takes whatever the PC can still give. */
async function keepEvidence({ vm }: Boot, prefix: string): Promise<void> {
  for (const old of ['screen.png', 'hardware.txt', 'agent.txt']) await rm(`${prefix}-${old}`, { force: true });
  await writeFile(`${prefix}-console.txt`, `${vm.console.lines.join('\n')}\n`);
  await vm.qmp.execute('screendump', { filename: `${prefix}-screen.png`, format: 'png' }).catch(() => {});
  if (!vm.channel.open) return;
  const commands = { hardware: ['plumpos', 'console', 'hardware'], agent: ['cat', `${PATHS.run}/agent.log`] };
  for (const [name, argv] of Object.entries(commands)) {
    const result = await vm.channel.exec(argv).catch(() => undefined);
    if (result?.status === 0) await writeFile(`${prefix}-${name}.txt`, result.stdout);
  }
}
