// Starts ordinary processes in a HomeRig, each in a directory of its own, and captures them through the local API.
import type { ChildProcess } from 'node:child_process';
import { dlopen } from 'node:ffi';
import { chmodSync, cpSync, existsSync, mkdtempSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { compileC } from '../system/compile-c.ts';
import type { HomeRig } from '../jobs/home-room.ts';
import { type Ended, endOf } from '../jobs/room-command.ts';

const FIXTURES = path.resolve(import.meta.dirname, '../../fixtures/capture');
const TIMEOUT_MS = 120_000;
const CLOSE_RANGE_CLOEXEC = 4;

// The processes must not inherit what the test runner was started with, because descriptors decide about a capture.
const { functions: libc } = dlopen(null, { close_range: { arguments: ['u32', 'u32', 'i32'], return: 'i32' } });
libc.close_range(3, 2 ** 32 - 1, CLOSE_RANGE_CLOEXEC);

export async function until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  for (let waited = 0; !(await isTrue()); waited += 20) {
    if (waited > TIMEOUT_MS) throw new Error(`timed out waiting until ${what}`);
    await wait(20);
  }
}

/** Creates a directory that every user can write and that holds the programs of test/fixtures/capture. */
export function fixtureDirectory(rig: HomeRig): string {
  const directory = mkdtempSync(rig.path('work-here/plain-'));
  cpSync(FIXTURES, directory, { recursive: true });
  chmodSync(directory, 0o777);
  return directory;
}

/** Compiles a C program of test/fixtures/capture into the directory, and returns its path. */
export async function compileFixture(directory: string, name: string): Promise<string> {
  await compileC(path.join(directory, name), [`${name}.c`], { cwd: FIXTURES });
  return path.join(directory, name);
}

/** A shell command that writes the pid of its interesting process to the file `pid`, and ends once `stop` exists. */
export class PlainProcess implements Disposable {
  readonly directory: string;
  readonly shell: ChildProcess;
  readonly ended: Promise<Ended>;
  pid = 0;

  private constructor(rig: HomeRig, command: string, uid: number | undefined) {
    this.directory = fixtureDirectory(rig);
    this.shell = rig.start(`cd ${this.directory}; ${command}`, uid);
    this.ended = endOf(this.shell, '');
  }

  static async start(rig: HomeRig, command: string, uid?: number): Promise<PlainProcess> {
    const plain = new PlainProcess(rig, command, uid);
    await until(`'${command}' has written its pid`, () => /^\d+\n/.test(plain.read('pid')));
    plain.pid = Number.parseInt(plain.read('pid'), 10);
    return plain;
  }

  read(name: string): string {
    const file = path.join(this.directory, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  /** Resolves to what the command has printed on stdout and stderr. */
  async finish(): Promise<string> {
    this[Symbol.dispose]();
    const { stdout, stderr } = await this.ended;
    return `${stdout}${stderr}`;
  }

  [Symbol.dispose](): void {
    writeFileSync(path.join(this.directory, 'stop'), '');
  }
}

export function isDeputy(pid: number): boolean {
  return path.basename(readlinkSync(`/proc/${pid}/exe`)) === 'plumpos';
}

const REQUEST = `
import http.client, json, socket, sys
agent = http.client.HTTPConnection("agent")
agent.sock = socket.socket(socket.AF_UNIX)
agent.sock.connect("/run/plumpos/agent.sock")
body = json.dumps({"pid": int(sys.argv[1])})
agent.request("POST", "/v1/processes/capture", body, {"content-type": "application/json"})
answer = agent.getresponse()
print("captured" if answer.status == 200 else answer.read().decode(), end="")
`;

/** The rig has no second member, so this captures without migrating. Returns `captured`, or the agent's error. */
export async function capture(rig: HomeRig, pid: number, uid?: number): Promise<string> {
  const { stdout } = await rig.sh(`python3 - ${pid}`, { input: REQUEST, ...(uid === undefined ? {} : { uid }) });
  return `${stdout}`;
}

/** Removes the leading lines 1, 2, 3 …, so that a gap or a repetition stays in the result. */
export function afterCount(output: string): string {
  const lines = output.split('\n');
  const counted = lines.findIndex((line, index) => line !== String(index + 1));
  return counted === 0 ? `no count: ${output}` : lines.slice(counted).join('\n');
}
