// A lab of Debian heads for benchmarks. Unlike nodes, heads can also run ssh, podman and other reference tools.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { CAN_RUN_NATIVE, LabUnderTest } from '../helpers/lab/lab.ts';

const fixtures = path.resolve(import.meta.dirname, '../fixtures/bench');
/** Default RAM of a host, which must hold a guest and its images. */
const HOST_MB = 2048;

export interface HeadsOptions {
  /** Use the native lab, unless this user is not root. */
  readonly native?: boolean;
  /** RAM of each host in virtual PCs. */
  readonly hostMB?: number;
  /** Whether the balancer may move jobs. By default they move only on request. */
  readonly balanced?: boolean;
  /** Additional arguments for `lab up`. */
  readonly up?: readonly string[];
}

/** A head with its LAN address. */
export interface Head {
  readonly name: string;
  readonly address: string;
}

/** The first head is the home, and the others accept guests. A lab that PLUMPOS_LAB names is reused and stays up. */
export class HeadsLab implements AsyncDisposable {
  readonly lab: LabUnderTest;
  readonly home: Head;
  readonly hosts: readonly Head[];

  private constructor(lab: LabUnderTest, count: number) {
    const heads = Array.from({ length: count }, (_, k): Head => {
      return { name: k === 0 ? 'head' : `head${k + 1}`, address: `10.77.0.${201 + k}` };
    });
    this.lab = lab;
    this.home = heads[0] as Head;
    this.hosts = heads.slice(1);
  }

  static async open(heads: number, options: HeadsOptions = {}): Promise<HeadsLab> {
    const { hostMB = HOST_MB, balanced = false, up = [] } = options;
    const lab = new LabUnderTest(process.env['PLUMPOS_LAB']);
    const headsLab = new HeadsLab(lab, heads);
    try {
      const memory = headsLab.hosts.flatMap(({ name }) => ['--memory', `${name}=${hostMB}`]);
      const machines = options.native === true && CAN_RUN_NATIVE ? ['--native'] : memory;
      if (!lab.kept) await lab.up('0', `--head=${heads}`, '--life', '1440', ...machines, ...up);
      await lab.ok('exec', headsLab.home.name, '--', 'plumpos', 'ctl', balanced ? 'nostay' : 'stay');
      for (const { name } of headsLab.hosts) await lab.ok('exec', name, '--', 'plumpos', 'ctl', 'noblock');
      return headsLab;
    } catch (error) {
      await headsLab[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Copies fixtures into alice's directory `bench` on a head. */
  async copyFixtures({ name }: Head, files: readonly string[]): Promise<void> {
    await this.as(name, 'mkdir -p bench');
    for (const file of files) await this.write(name, `bench/${file}`, readFileSync(path.join(fixtures, file)));
  }

  async write(name: string, file: string, content: Uint8Array): Promise<void> {
    const args = ['exec', name, '--', 'su', 'alice', '-s', '/bin/sh', '-c', `cd; umask 077; cat >${file}`];
    const { status, stderr } = await this.lab.run(args, content);
    if (status !== 0) throw new Error(`writing ${file} on ${name} failed: ${stderr}`);
  }

  /** Sets up ssh keys, so that alice can log in from the home to the hosts. */
  async setUpSsh(): Promise<void> {
    const { home } = this;
    const make = 'mkdir -p -m 700 .ssh; [ -e .ssh/id_ed25519 ] || ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519';
    await this.as(home.name, make);
    const key = await this.as(home.name, 'cat .ssh/id_ed25519.pub');
    for (const { name } of this.hosts) {
      await this.as(name, 'mkdir -p -m 700 .ssh');
      await this.write(name, '.ssh/authorized_keys', Buffer.from(key));
    }
    const addresses = this.hosts.map(({ address }) => address).join(' ');
    await this.as(home.name, `ssh-keyscan -t ed25519 -T 600 ${addresses} >.ssh/known_hosts`);
    const lines = (await this.as(home.name, 'cat .ssh/known_hosts')).split('\n');
    // OpenSSH 10 writes each server's banner into the file as a comment.
    const known = lines.filter((line) => /^[^#]/.test(line)).length;
    if (known !== this.hosts.length) throw new Error(`ssh-keyscan found ${known} of ${this.hosts.length} host keys`);
  }

  /** Waits until no host has home's files mounted, so that the next job on each starts cold. */
  async coolDown(): Promise<void> {
    const { lab, home, hosts } = this;
    await lab.answer(home.name, '/v1/ctl', { body: { lingerSeconds: 0 } });
    for (const { name } of hosts)
      await lab.until(
        () => lab.on(name, 'ls', '/run/plumpos/files'),
        (clients) => clients === '',
      );
    await lab.answer(home.name, '/v1/ctl', { body: { lingerSeconds: 30 } });
  }

  /** Runs a script as alice. */
  async as(name: string, script: string): Promise<string> {
    const { status, stdout, stderr } = await this.lab.as(name, 'alice', script);
    if (status !== 0) throw new Error(`${script} on ${name} ended with ${status}: ${stderr}${stdout}`);
    return stdout;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.lab[Symbol.asyncDispose]();
  }
}
