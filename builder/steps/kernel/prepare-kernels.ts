// Unpacks a kernel, indexes its modules and checks whether a node would boot with it.
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { execa } from 'execa';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { checkDrivers, checkKernel, type KernelFinding } from '#runtime/common/model/kernel-needs.ts';
import type { BzImage } from '../../formats/bz-image.ts';
import { embeddedConfig, type KernelConfig, payloadFormat, unpackPayload } from '../../formats/kernel-config.ts';
import type { ModuleIndex } from '../../formats/modules-files.ts';
import { depmod } from '../../host/depmod.ts';
import type { Tools } from '../../host/tool-tree.ts';
import { findingsForI586 } from '../../plan/i586-kernel-checks.ts';
import { checkBuiltInRoot, checkDecompressors, type RootCompression } from '../../plan/kernel-boot-checks.ts';
import type { KernelForm, KernelSource } from '../../plan/kernel-sources.ts';
import { type CollectedKernel, collectKernel } from './collect-kernel.ts';
import { removeOverridden } from './unpack-kernel.ts';

/** A kernel that has been unpacked and checked, before its modules are chosen. */
export interface PreparedKernel {
  readonly form: KernelForm;
  readonly source: string;
  readonly name: string | undefined;
  readonly release: string;
  readonly is64: boolean;
  /** The path of the bzImage. */
  readonly image: string;
  /** The directory that contains lib/modules/RELEASE, and the index of those modules. Undefined if there are none. */
  readonly modules: { readonly root: string; readonly index: ModuleIndex } | undefined;
  readonly config: KernelConfig | undefined;
  readonly licence: CollectedKernel['licence'];
  readonly findings: readonly KernelFinding[];
}

/**
 * Unpacks a kernel of any form below `scratch` and checks it.
 * @throws PlumpError PLUMP_KERNEL if it would not boot.
 */
export async function prepareKernel(
  tools: Tools,
  source: KernelSource,
  scratch: string,
  compress: RootCompression = 'zstd',
): Promise<PreparedKernel> {
  const kernel = await inspectKernel(tools, source, scratch, compress);
  const errors = kernel.findings.filter((finding) => finding.level === 'error');
  if (errors.length === 0) return kernel;
  throw new PlumpError('PLUMP_KERNEL', `${source.path} would not boot: ${errors.map(({ text }) => text).join('; ')}`, {
    hint: `'plumpos check --kernel ${source.path}' shows everything that is missing`,
  });
}

/** Works like {@link prepareKernel}, but returns missing essentials as findings instead of throwing. */
export async function inspectKernel(
  tools: Tools,
  source: KernelSource,
  scratch: string,
  compress: RootCompression = 'zstd',
): Promise<PreparedKernel> {
  await mkdir(scratch, { recursive: true });
  const { image, header, hasModules, licence, config: configFile } = await collectKernel(tools, source, scratch);
  const { release, signed } = header;
  const code = configFile === undefined ? await decompressKernel(tools, header) : undefined;
  const config = configFile ?? (code && embeddedConfig(code));
  const index = hasModules ? await indexModules(tools, scratch, release) : undefined;
  const names = new Set([...(index?.paths.keys() ?? []), ...(index?.builtin ?? [])]);
  const facts = { release, signed, ...(config ? { config } : {}), ...(config || index ? { modules: names } : {}) };
  const findings = [
    ...(config ? checkDecompressors(config, compress) : code && !index ? checkBuiltInRoot(code) : []),
    ...checkKernel(facts),
    ...(source.arch === 'i586' ? [] : checkDrivers(facts)),
  ];
  const modules = index && { root: scratch, index };
  return {
    form: source.form,
    source: source.path,
    name: source.name,
    release,
    is64: header.is64,
    image,
    modules,
    config,
    licence,
    findings: source.arch === 'i586' ? findingsForI586(findings, config) : findings,
  };
}

async function indexModules(tools: Tools, root: string, release: string): Promise<ModuleIndex> {
  const overridden = await removeOverridden(path.join(root, 'lib/modules', release));
  return { ...(await depmod(tools, root, release)), overridden };
}

/** Returns the kernel's code, or undefined if it is damaged or not compressed with gzip, zstd or xz. */
async function decompressKernel(tools: Tools, { payload }: BzImage): Promise<Buffer | undefined> {
  if (payload === undefined) return undefined;
  if (payloadFormat(payload) !== 'xz') return unpackPayload(payload);
  const xz = tools.command('xz');
  const options = { input: payload, encoding: 'buffer', reject: false, maxBuffer: 512 * 1024 * 1024 } as const;
  const { stdout, failed } = await execa(xz.file, [...xz.args, '-dc', '--single-stream'], options);
  return failed ? undefined : Buffer.from(stdout);
}
