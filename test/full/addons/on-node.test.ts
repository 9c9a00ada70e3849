// Runs the programs of add-ons on the node's files: Slurm in a virtual PC, and Java in a chroot.
import { copyFileSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { openTools } from '#builder/host/open-tools.ts';
import { finalFolder, withBoot } from '../../helpers/builder/boots.ts';
import { addSlurmNode } from '../../helpers/builder/slurm-image.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';

const JOB = `#!/bin/bash
words=(one two)
[[ $SLURM_JOB_ID ]] && echo "\${words[1]} as $(id -u), $(numfmt --to=iec 2048)"
`;

test.serial("a node with Slurm's recipe runs a bash script through sbatch, and boots with microcode", async (t) => {
  t.timeout(1_200_000);
  using place = new Workplace();
  copyFileSync(path.join(finalFolder, '../cluster.key'), place.path('cluster.key'));
  await addSlurmNode(place.folder, place.path('cluster.key'), '127.0.0.1');
  // The node is its own controller.
  t.is((await place.run('package', 'add', 'slurmctld', 'slurm-client')).status, 0);
  place.write(
    'overlay/opt/controller',
    readFileSync(path.join(import.meta.dirname, '../../fixtures/slurm-controller.sh')),
  );
  place.write('overlay/opt/job', JOB, 0o755);
  const build = await place.run('build', '--firmware', '--out', 'image');
  t.is(build.status, 0, build.stderr);
  t.notRegex(build.stderr, /interpreter/);
  await withBoot(t, { iso: place.path('image/plumpos.iso') }, async ({ boot, sh }) => {
    await boot.watch.until('joined', AbortSignal.timeout(300_000));
    await sh('until munge --no-input; do sleep 1; done; sh /opt/controller 127.0.0.1 >/tmp/log 2>&1 </dev/null');
    await sh('until sinfo -h -t idle -o %n | grep .; do sleep 1; done');
    const sbatch = 'sbatch --wait --chdir /tmp --output job.out /opt/job';
    const asUser = `PATH=/usr/local/bin:/usr/bin:/bin /usr/sbin/start-stop-daemon -S -c 1000 -x /usr/bin/env -n none -- ${sbatch}`;
    await sh(`${asUser} || cat /tmp/job.out /run/plumpos/services/slurmd.log >&2`);
    t.is(await sh('cat /tmp/job.out'), 'two as 1000, 2.0K');
  });
});

test.serial('java is in the PATH, and Java and OpenSSL trust the certificate authorities', async (t) => {
  t.timeout(1_200_000);
  using place = new Workplace();
  const added = await place.run('package', 'add', 'default-jre-headless');
  t.is(added.status, 0, added.stderr);
  const tools = await openTools('image', { env: process.env, notice: () => {} });
  const root = place.path('root');
  await tools.run('unsquashfs', [
    '-dest',
    root,
    path.join(finalFolder, 'pxe/plumpos/root.squashfs'),
    'usr',
    'etc',
    'lib',
    'lib64',
    'bin',
    'proc',
  ]);
  await tools.run('zstd', ['-d', ...globSync(place.path('packages/*.tar.zst')), '-o', place.path('java.tar')]);
  await execa('tar', ['-C', root, '--no-same-owner', '-xf', place.path('java.tar')]);
  const onNode = async (...command: string[]) =>
    (
      await execa('unshare', ['-rpf', '--mount-proc', '--root', root, 'env', '-i', 'PATH=/usr/bin', ...command], {
        all: true,
      })
    ).all;
  t.regex(await onNode('java', '-version'), /^openjdk version/);
  const authorities = globSync('usr/share/ca-certificates/*/*.crt', { cwd: root });
  t.true(authorities.length > 50);
  t.regex(
    await onNode('keytool', '-list', '-cacerts', '-storepass', 'changeit'),
    new RegExp(`contains ${authorities.length} entries`),
  );
  t.regex(await onNode('openssl', 'verify', '-no_check_time', `/${authorities.at(-1)}`), /: OK$/);
});

test.serial(
  'package add warns about a missing interpreter until the command that it prints has added it',
  async (t) => {
    t.timeout(600_000);
    using place = new Workplace();
    const { stderr } = await place.run('package', 'add', 'todotxt-cli');
    const [, fix = ''] =
      /warning: \/usr\/bin\/todo-txt .*cannot run: .*bash is not in the image; '\S+ (.*)' adds it/.exec(stderr) ?? [];
    t.is(fix, 'package add bash', stderr);
    t.is((await place.run(...fix.split(' '))).status, 0, stderr);
    t.notRegex((await place.run('package', 'add', 'todotxt-cli')).stderr, /cannot run/);
  },
);
