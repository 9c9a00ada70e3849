// A Linux that has only a shell, the base utilities, Node.js 18 and npm, with an ordinary user and her clone.
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { execa } from 'execa';
import { unpackDebs } from '#builder/host/apt/unpack-deb.ts';
import { largeTmp } from '#builder/host/large-tmp.ts';
import { openApt } from '#builder/host/open-tools.ts';

const checkout = path.resolve(import.meta.dirname, '../../..');

const PACKAGES = 'base-files bash dash coreutils findutils grep gzip sed tar util-linux nodejs'.split(' ');
/** Debian installs these with the packages above, but other distributions lack them. */
const LEFT_OUT =
  /^(dpkg|apt|debconf|perl|python|mawk|gawk|original-awk|libatomic|debian-archive|ca-certificates|openssl)/;
/** The last major version that runs on Node.js 18. Debian's own npm would bring Python and a compiler's headers. */
const NPM = 'npm@10.9.2';
/** The machine's way to the network. */
const HOST_FILES = ['/etc/resolv.conf', '/etc/hosts', '/etc/ssl/certs/ca-certificates.crt'];
const HOST_VARIABLES = /^(NODE_EXTRA_CA_CERTS|(https?|no)_proxy|PLUMPOS_ACCEL)$/i;

/** The second unshare gives up the root of the first. pivot_root is needed, because a chroot cannot do that. */
const ENTER = `
  mount --bind "$0" "$0" && cd "$0"
  for directory in dev proc sys; do mount --rbind /$directory $directory; done
  pivot_root . old && cd /home/user/plumpos
  exec unshare --map-user=1000 --map-group=1000 "$@"`;

export class BareRoot implements Disposable {
  readonly #parent = mkdtempSync(path.join(largeTmp(), 'plumpos-bare-'));
  readonly root = path.join(this.#parent, 'root');
  /** The user's clone, as this machine sees it. */
  readonly clone = path.join(this.root, 'home/user/plumpos');

  async install(): Promise<void> {
    const apt = await openApt({ env: process.env, notice: () => {} }, 'bookworm');
    const debs = (await apt.closure(PACKAGES)).filter(({ name }) => !LEFT_OUT.test(name));
    await unpackDebs(await apt.fetch(debs), this.root);
    const inside = (file: string) => path.join(this.root, file);
    for (const directory of ['old', 'opt/npm', 'home/user']) mkdirSync(inside(directory), { recursive: true });
    const { stdout: tarball } = await execa('npm', ['pack', '--silent', NPM], { cwd: this.#parent });
    await execa('tar', ['-xf', path.join(this.#parent, tarball), '--no-same-owner', '--strip-components=1'], {
      cwd: inside('opt/npm'),
    });
    symlinkSync('/opt/npm/bin/npm-cli.js', inside('usr/bin/npm'));
    const { stdout: registry } = await execa('npm', ['config', 'get', 'registry']);
    writeFileSync(inside('home/user/.npmrc'), `registry=${registry}\n`);
    writeFileSync(inside('etc/passwd'), 'root:x:0:0::/root:/bin/sh\nuser:x:1000:1000::/home/user:/bin/sh\n');
    writeFileSync(inside('etc/group'), 'root:x:0:\nuser:x:1000:\n');
    for (const file of HOST_FILES.filter((each) => existsSync(each))) cpSync(file, inside(file), { dereference: true });
    await this.copyCheckout();
  }

  async copyCheckout(): Promise<void> {
    const { stdout } = await execa('git', ['ls-files', '-z', '-co', '--exclude-standard'], { cwd: checkout });
    for (const file of stdout.split('\0').filter((name) => name !== '' && existsSync(path.join(checkout, name))))
      cpSync(path.join(checkout, file), path.join(this.clone, file), {
        verbatimSymlinks: true,
        preserveTimestamps: true,
      });
  }

  /** Runs a shell script as the user, in her clone. */
  async run(script: string): Promise<{ status: number | undefined; output: string }> {
    const inherited = Object.entries(process.env).filter(([name]) => HOST_VARIABLES.test(name));
    const variables = ['HOME=/home/user', 'PATH=/usr/bin:/bin', ...inherited.map((entry) => entry.join('='))];
    const args = ['-rm', 'sh', '-ec', ENTER, this.root, 'env', '-i', ...variables, 'sh', '-c', script];
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' };
    const { exitCode, all } = await execa('unshare', args, { env, all: true, reject: false, stdin: 'ignore' });
    return { status: exitCode, output: all };
  }

  [Symbol.dispose](): void {
    rmSync(this.#parent, { recursive: true, force: true });
  }
}
