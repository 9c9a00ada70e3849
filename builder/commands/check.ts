// `plumpos check`: reports whether a kernel would boot and which features it lacks, without building an image.
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb, type Io } from '#runtime/common/cli/verb.ts';
import { checkCriu, type KernelFinding } from '#runtime/common/model/kernel-needs.ts';
import { cacheFolder } from '../cache/cache-folder.ts';
import { openApt, openTools } from '../host/open-tools.ts';
import type { Tools } from '../host/tool-tree.ts';
import { BUILD_OPTIONS } from '../plan/build-options.ts';
import type { RootCompression } from '../plan/kernel-boot-checks.ts';
import { findKernels, type KernelSource } from '../plan/kernel-sources.ts';
import { chooseModules, decodeModuleLists } from '../plan/module-choice.ts';
import { imageCriuVersion } from '../steps/programs/image-criu.ts';
import { fetchNewerCriu, newerCriuSources, versionOf } from '../steps/programs/newer-criu.ts';
import { chosenModules } from '../steps/kernel/pack-modules.ts';
import { inspectKernel } from '../steps/kernel/prepare-kernels.ts';

const root = path.resolve(import.meta.dirname, '../..');

/** The result for one kernel. `--json` prints it as it is. */
interface Report {
  readonly path: string;
  readonly form: string;
  readonly name: string | null;
  readonly release: string;
  /** The number of modules that came with the kernel, and how many of them the image would include. */
  readonly modules: number;
  readonly taken: number;
  /** Whether `plumpos build` would accept the kernel. */
  readonly boots: boolean;
  readonly findings: readonly KernelFinding[];
}

export const checkVerb = defineVerb({
  name: 'check',
  group: 'On the workstation',
  summary: 'check whether a kernel is suitable for the image',
  details: [
    'Accepts the same kernels as build, including those in kernels/. An error means that a node would not boot, and',
    'a warning names a feature that would not work. The exit status is 78 if there is an error.',
  ].join('\n'),
  examples: [
    'plumpos check --kernel ./mykernel',
    'plumpos check --kernel linux-image-6.1.0-56-amd64_6.1.192-2_amd64.deb --json',
  ],
  options: {
    kernel: { type: 'list', value: '[NAME=]PATH', help: 'a kernel directory, .deb, build tree or bzImage' },
    arch: { ...BUILD_OPTIONS.arch, help: 'the image that the kernel is for' },
    compress: BUILD_OPTIONS.compress,
    json: { type: 'flag', help: 'print one JSON object per kernel' },
  },
  async run({ values, io }) {
    const sources = findKernels(values.kernel, io.cwd, values.arch).filter((source) => source.form !== 'stock');
    if (sources.length === 0)
      throw new PlumpError('PLUMP_USAGE', 'there is no kernel to check', {
        hint: 'name one: plumpos check --kernel PATH',
      });
    const options = { env: io.env, signal: io.signal, notice: io.err };
    const tools = await openTools('image', options);
    const criu = await imageCriuVersion(await openApt(options));
    let allBoot = true;
    for (const source of sources) {
      const checked = await check(tools, source, cacheFolder(io.env), values.compress);
      const ofCriu = values.arch === 'amd64' ? await findingsOfCriu(checked.release, criu, io) : [];
      const report = { ...checked, findings: [...checked.findings, ...ofCriu] };
      allBoot &&= report.boots;
      io.out(values.json ? `${JSON.stringify(report)}\n` : formatReport(report));
    }
    return allBoot ? EXIT.done : EXIT.badConfiguration;
  },
});

/** The build adds the newer CRIU for a kernel that needs it, so there is a finding only if that does not help. */
async function findingsOfCriu(release: string, imageCriu: string, io: Io): Promise<KernelFinding[]> {
  if (checkCriu(release, imageCriu).length === 0) return [];
  const { PLUMPOS_MIRROR, PLUMPOS_KEYRING } = io.env;
  const sources = newerCriuSources({ mirror: PLUMPOS_MIRROR || undefined, keyring: PLUMPOS_KEYRING || undefined });
  const options = { cache: cacheFolder(io.env), sources, signal: io.signal };
  const newer = await fetchNewerCriu(imageCriu, options, { notice: io.err, warn: io.err });
  return checkCriu(release, newer ? versionOf(newer) : imageCriu);
}

async function check(tools: Tools, source: KernelSource, cache: string, compress: RootCompression): Promise<Report> {
  await using scratch = await scratchDirectory(cache);
  const kernel = await inspectKernel(tools, source, path.join(scratch.path, 'kernel'), compress);
  const lists = path.join(root, 'rootfs/modules.json');
  const index = kernel.modules?.index;
  const choice = index && chooseModules(index, decodeModuleLists(await readFile(lists, 'utf8'), lists), false);
  const taken = new Set([...(choice?.initrd ?? []), ...(choice?.node ?? [])]);
  // This reads every selected module, which detects modules that were built for another release.
  await chosenModules(tools, kernel, taken, path.join(scratch.path, 'chosen'));
  return {
    path: source.path,
    form: source.form,
    name: source.name ?? null,
    release: kernel.release,
    modules: index?.paths.size ?? 0,
    taken: taken.size,
    boots: kernel.findings.every((finding) => finding.level !== 'error'),
    findings: kernel.findings,
  };
}

/** Uses the cache, because modules take hundreds of megabytes and /tmp may be small. Builds remove any leftovers. */
async function scratchDirectory(cache: string): Promise<AsyncDisposable & { readonly path: string }> {
  await mkdir(cache, { recursive: true });
  const directory = await mkdtemp(path.join(cache, '.build-check-'));
  return { path: directory, [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }) };
}

function formatReport(report: Report): string {
  const taken =
    report.modules === 0 ? 'no modules' : `${report.modules} modules, ${report.taken} of them for the image`;
  const lines = [
    `${report.path}: Linux ${report.release} (${report.form}), ${taken}`,
    ...report.findings.map((finding) => `  ${finding.level.padEnd(7)}  ${finding.feature}: ${finding.text}`),
  ];
  if (report.findings.length === 0) lines.push('  fit: everything PlumpOS needs is there');
  else if (report.boots && report.findings.some(({ feature }) => feature === 'configuration'))
    lines.push('  may boot: without its configuration or modules, that cannot be checked');
  else lines.push(report.boots ? '  boots, with the limits above' : '  does not boot: an image with it is refused');
  return `${lines.join('\n')}\n`;
}
