// An image with the kernel of Debian's backports gets a CRIU that works on it, and jobs migrate to and from its nodes.
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { cacheFolder } from '#builder/cache/cache-folder.ts';
import { AptRoot } from '#builder/host/apt/apt-root.ts';
import { environmentSources } from '#builder/host/apt/debian-sources.ts';
import { run } from '#builder/host/exec.ts';
import type { MoveReport } from '#runtime/common/model/job/job.ts';
import type { Manifest } from '#runtime/common/model/manifest.ts';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { aliceRuns, giveAlice } from '../../helpers/jobs/migration-checks.ts';
import { buildIn, testMixedReleases } from '../../helpers/lab/mixed-releases.ts';
import { kernelDeb } from '../../helpers/builder/own-kernel.ts';
import { checkSpdx, type Spdx } from '../../helpers/builder/spdx.ts';

const NEWER_CRIU = '/usr/lib/plumpos/criu-newer/';
let built = { output: '', final: '' };

/** Puts the three packages into a directory, as the commands of docs/reference/image.md do, and returns the one with the image. */
async function downloadBackport(directory: string): Promise<string> {
  const archive = environmentSources(process.env, 'trixie').slice(0, 1);
  const sources = archive.map((source) => ({ ...source, suites: ['trixie-backports'] }));
  const apt = await AptRoot.open({ cache: cacheFolder(process.env), sources, notice: () => {} });
  const [meta] = await apt.fetch(await apt.exact(['linux-image-amd64']));
  const release = /linux-image-(\d\S+)/.exec((await run('dpkg-deb', ['--field', meta ?? '', 'Depends'])).stdout)?.[1];
  const debs = await apt.exact(['base', 'binary', 'modules'].map((part) => `linux-${part}-${release}`));
  const files = await apt.fetch(debs);
  mkdirSync(directory);
  for (const [i, { file }] of debs.entries()) copyFileSync(files[i] ?? '', path.join(directory, file));
  return debs.find(({ name }) => name.startsWith('linux-binary-'))?.file ?? '';
}

async function buildWithBothKernels(directory: string): Promise<string> {
  const kernels = [await downloadBackport(directory), await kernelDeb('linux-image-amd64')];
  const output = await buildIn(directory, ...kernels.flatMap((kernel) => ['--kernel', kernel]));
  built = { output, final: path.join(directory, 'final') };
  return built.final;
}

function readRecord(final: string, name: string): unknown {
  return JSON.parse(readFileSync(path.join(final, name), 'utf8'));
}

const lab = testMixedReleases({ headSuite: 'trixie', nodeSuite: 'trixie-backports', image: buildWithBothKernels });

test.serial("the image has the newer CRIU beside the suite's, and the default image does not", async (t) => {
  t.notRegex(built.output, /warning|cannot migrate/i);
  const version = /^Version: (\S+)/m.exec(await lab.on('n1', `${NEWER_CRIU}criu`, '--version'))?.[1];
  t.true((await lab.on('n1', 'plumpos', 'status')).includes(`tested with CRIU ${version})`));
  t.regex(await lab.on('n1', '/usr/sbin/criu', '--version'), /^Version: 4\.1\./);
  const { files } = readRecord(finalFolder, 'manifest.json') as Manifest;
  t.false(files.some((file) => file.path.startsWith(NEWER_CRIU)));
});

test.serial('the licences, the manifest and the SBOM cover the newer CRIU and the split kernel', (t) => {
  const { files, packages } = readRecord(built.final, 'manifest.json') as Manifest;
  const namesOf = (suite: string) => packages.filter((pkg) => pkg.suite === suite).map(({ name }) => name);
  const ofCriu = files.filter((file) => file.path.startsWith(NEWER_CRIU));
  t.true(ofCriu.length > 0 && ofCriu.every(({ suite }) => suite === 'forky'));
  t.deepEqual([...new Set(ofCriu.map(({ from }) => from))].toSorted(), namesOf('forky').toSorted());
  const paths = files.map((file) => file.path);
  for (const name of namesOf('forky')) t.true(paths.includes(`${NEWER_CRIU}licenses/${name}/copyright`), name);
  const ofKernel = namesOf('trixie-backports');
  t.regex(ofKernel.join(' '), /^linux-binary-\S+ linux-base-\S+ linux-modules-\S+$/);
  t.true(paths.includes(`/usr/share/licenses/${ofKernel[1]}/copyright`));
  checkSpdx(t, readRecord(built.final, 'sbom.spdx.json') as Spdx, packages);
});

test.serial('a large job with unsent bytes on its sockets migrates to and from the node by pre-copy', async (t) => {
  await giveAlice(lab, 'loopback-backlog.pl');
  const output = await aliceRuns(
    lab,
    `plumpos run --home perl -e '$ballast = "x"; $ballast x= 24 << 20; do "./loopback-backlog.pl"' go </dev/null >out &
    until [ -s out ] || ! kill -0 $!; do sleep 0.2; done
    for member in n1 home; do plumpos migrate $! $member --json; done
    touch go
    wait $! && cat out`,
  );
  const lines = output.split('\n');
  t.deepEqual(lines.slice(2), ['full', 'whole']);
  for (const { steps } of lines.slice(0, 2).map((line) => JSON.parse(line) as MoveReport))
    t.regex(steps.map(({ name }) => name).join(' '), / link precopy .*hold /);
});
