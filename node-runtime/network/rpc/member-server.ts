// The server side of RPC between members: decodes each request and dispatches it to the host or home operations.
import { createServer, type Server, type Socket } from 'node:net';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { HomeOps, HostOps } from '../../common/model/job/guest-ops.ts';
import type { MemberLoad } from '../../common/model/job/guest.ts';
import { REPLICATE_CALL, type SettingsReplica } from '../../common/model/member/settings-replica.ts';
import { HOME_CALLS, HOST_CALLS, LOAD_CALL, type MemberCall, TIME_CALL } from '../../common/model/member/member-api.ts';
import { CONTROL_CALLS, type ControlOps } from '../../common/model/member/member-control.ts';
import { type Claim, CONFIRM_CALL, type Confirmation } from '../../common/model/mfs.ts';
import { PORTS } from '../../common/model/net/ports.ts';
import { POWER_CALLS, type PowerOps } from '../../common/model/member/power.ts';
import { createImageServer, type ImageServerDeps } from './image-server.ts';
import { LineReader } from './line-reader.ts';
import { encodeRefusal, formatLine, MAX_LINE_BYTES, parseLine, type RpcLine, valueOf } from './rpc-line.ts';
import { SenderBounds } from './sender-bounds.ts';
import { HARDWARE_CALL, type HardwareOps } from '../../common/model/member/hardware.ts';
import { connectionDelays } from './faults.ts';

/** The operations that a member offers. `sender` is the caller's overlay address, which WireGuard authenticates. */
export interface MemberServerDeps extends ImageServerDeps {
  listenTcp(server: Server, port: number): void;
  host(sender: string): HostOps;
  home(sender: string): HomeOps;
  /** Without it, the member refuses the calls of `plumpos ctl --on`. */
  readonly control?: (sender: string) => ControlOps;
  /** Without it, the member refuses the calls of `plumpos off` and `plumpos reboot`. */
  readonly power?: (sender: string) => PowerOps;
  readonly hardware?: HardwareOps;
  /** Without it, this home's users get no rights in the /mfs of other members. */
  readonly confirm?: (sender: string, claim: Claim) => Confirmation;
  load(): Promise<MemberLoad>;
  /** Returns the wall-clock time in ms since 1970. */
  wall(): number;
  /** Stores a replica of the settings of a diskless member. */
  keep(sender: string, given: SettingsReplica): SettingsReplica | undefined;
  /** Resolves when this member has its settings. The calls that depend on them wait for that. */
  readonly untilRestored?: () => Promise<void>;
}

const MAX_CONNECTIONS = 1024;
/** A client closes its idle connection sooner, and sends heartbeats during a long call. */
const IDLE_TIMEOUT_MS = 120_000;

/** Serves the members' API and receives images at this member's overlay address. */
export function startMemberServer(deps: MemberServerDeps): AsyncDisposable {
  const bounds = new SenderBounds();
  const sockets = new Set<Socket>();
  const listen = (server: Server, port: number) => {
    server.maxConnections = MAX_CONNECTIONS;
    server.on('connection', (socket) => {
      sockets.add(socket.once('close', () => sockets.delete(socket)));
      bounds.admit(socket);
    });
    server.on('error', (error) => deps.log.error('cannot listen on the overlay', { port, error: error.message }));
    deps.listenTcp(server, port);
    return server;
  };
  const calls = createServer((socket) => serve(deps, bounds, socket));
  const servers = [listen(calls, PORTS.api), listen(createImageServer(deps), PORTS.images)];
  return {
    async [Symbol.asyncDispose]() {
      const closed = servers.map((server) => new Promise((resolve) => server.close(resolve)));
      for (const socket of sockets) socket.destroy();
      await Promise.all(closed);
    },
  };
}

/** Answers the requests of one connection. A line that is not a request closes it. */
function serve(deps: MemberServerDeps, bounds: SenderBounds, socket: Socket): void {
  const sender = socket.remoteAddress ?? '';
  const reader = new LineReader();
  const delayed = connectionDelays();
  const respond = (id: number, word: string, value: unknown) => {
    // A sender that does not read its responses gets no more of its requests read.
    if (socket.writable && !socket.write(formatLine(id, word, value))) socket.pause();
  };
  const handle = (line: RpcLine) =>
    bounds
      .run(sender, line.json.length, () => delayed(() => dispatch(deps, sender, line)))
      .then(
        (value) => respond(line.id, 'ok', value),
        (error: unknown) => {
          deps.log.debug('refused an RPC request', { name: line.word, from: sender, error: messageOf(error) });
          respond(line.id, 'error', encodeRefusal(error));
        },
      );
  socket.setNoDelay(true).setTimeout(IDLE_TIMEOUT_MS, () => socket.destroy());
  socket.on('error', () => {}).on('drain', () => socket.resume());
  socket.once('close', () => bounds.buffer(sender, -reader.buffered));
  socket.on('data', (chunk: Buffer) => {
    const before = reader.buffered;
    const lines = reader.push(chunk).map(parseLine);
    const fits = bounds.buffer(sender, reader.buffered - before) && reader.buffered <= MAX_LINE_BYTES;
    if (!fits || lines.includes(undefined)) return void socket.destroy();
    for (const line of lines) if (line !== undefined) void handle(line);
  });
}

async function dispatch(deps: MemberServerDeps, sender: string, line: RpcLine): Promise<unknown> {
  const name = line.word;
  const args = (call: MemberCall) => call.args(valueOf(line, `the request ${name}`), name);
  if (name === 'keep') return deps.keep(sender, args(REPLICATE_CALL)[0] as SettingsReplica);
  if (name !== 'time') await deps.untilRestored?.();
  if (name === 'confirm' && deps.confirm) return deps.confirm(sender, args(CONFIRM_CALL)[0] as Claim);
  if (name === 'load' || name === 'time') {
    args(name === 'load' ? LOAD_CALL : TIME_CALL);
    return name === 'load' ? deps.load() : deps.wall();
  }
  const [call, ops] = callOf(deps, sender, name);
  const decoded = args(call);
  return (ops() as Record<string, Operation>)[name]?.(...decoded);
}

type Operation = (...args: readonly unknown[]) => Promise<unknown>;

function callOf(deps: MemberServerDeps, sender: string, name: string): readonly [MemberCall, () => object] {
  if (Object.hasOwn(HOST_CALLS, name)) return [HOST_CALLS[name as keyof HostOps], () => deps.host(sender)];
  if (Object.hasOwn(HOME_CALLS, name)) return [HOME_CALLS[name as keyof HomeOps], () => deps.home(sender)];
  const { control, power, hardware } = deps;
  if (hardware && name === 'hardware') return [HARDWARE_CALL, () => hardware];
  if (control && Object.hasOwn(CONTROL_CALLS, name))
    return [CONTROL_CALLS[name as keyof ControlOps], () => control(sender)];
  if (power && Object.hasOwn(POWER_CALLS, name)) return [POWER_CALLS[name as keyof PowerOps], () => power(sender)];
  throw new PlumpError('PLUMP_PROTOCOL', `unknown RPC operation '${name}'`);
}
