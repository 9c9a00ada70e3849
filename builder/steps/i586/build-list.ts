// Lists the steps that build the 32-bit image. They compile what the 64-bit build takes from Debian's binary packages.
import path from 'node:path';
import { type CrossOptions, type CrossTools, openCrossTools } from '../../host/cross-tools.ts';
import { toolTree } from '../../host/tool-tree.ts';
import { type KernelSource, namesTaken } from '../../plan/kernel-sources.ts';
import type { Step, StepReport } from '../../progress/build-progress.ts';
import { type BuildContext, type KernelPart, made } from '../build-context.ts';
import { collectSources } from '../records/collect-sources.ts';
import { compileNativeI586 } from '../programs/compile-native.ts';
import { makeKernelPart } from '../kernel/kernel-part.ts';
import { makeAddons } from '../make-addons.ts';
import { type Engine, makeEngine } from '../programs/make-engine.ts';
import { makeMedia } from '../media/make-media.ts';
import { publish } from '../publish.ts';
import { squashRoot } from '../squash-root.ts';
import { unpackPackages } from '../unpack-packages.ts';
import { assembleRoot, type CompiledParts, programsOf } from './assemble-root.ts';
import { compileKernel } from './compile-kernel.ts';
import { type CompiledSource, compileUserland } from './compile-userland.ts';
import { compiledPackages } from './manifest-packages.ts';
import { scanPrograms } from './scan-instructions.ts';

type Why = Promise<string | undefined>;

/** The quick steps come before the kernel, so that a mistake in an add-on shows within minutes. */
export function i586BuildList(context: BuildContext): Step[] {
  const build = new SourceBuild(context);
  const step = (title: string, run: (report: StepReport) => Why): Step => ({ title, run });
  return [
    step('Fetching the tools', (report) => build.openTools(report)),
    step('Compiling busybox, ip and wg', (report) => build.makeUserland(report)),
    step('Compiling the engine, the agent and the tools', (report) => build.makeEngine(report)),
    step('Compiling the C programs', () => build.makeNative()),
    step('Scanning for instructions that a 586 lacks', () => build.scan()),
    step('Assembling the root file system', () => build.makeTree()),
    step('Merging add-ons and overlay', (report) => makeAddons(context, report)),
    step('Packing the root file system', () => squashRoot(context)),
    step('Preparing the kernels', (report) => build.makeKernels(report)),
    step('Writing ISO and network boot files', (report) => build.makeMedia(report)),
    ...(context.plan.options.sources
      ? [step('Collecting the source packages', (report) => collectSources(context, report))]
      : []),
    step('Putting the results in place', (report) => publish(context, report)),
  ];
}

/** The steps that only the 32-bit build has, and their results. */
class SourceBuild {
  readonly #context: BuildContext;
  #cross!: CrossTools;
  #engine!: Engine;
  #userland: readonly CompiledSource[] = [];
  /** The report of the running step. The apt root outlives the step that opens it. */
  #report: StepReport | undefined;

  constructor(context: BuildContext) {
    this.#context = context;
  }

  async openTools(report: StepReport): Why {
    const context = this.#context;
    this.#cross = await openCrossTools(this.#options(report));
    context.apt = this.#cross.apt;
    context.tools = await toolTree(context.cacheFolder, context.apt, 'image', context.signal);
    return context.tools.areNew || this.#cross.tree.areNew ? 'new packages' : undefined;
  }

  async makeUserland(report: StepReport): Why {
    this.#userland = await compileUserland(this.#context.cache, this.#cross, this.#options(report));
    return this.#userland.find(({ why }) => why !== undefined)?.why;
  }

  async makeEngine(report: StepReport): Why {
    this.#engine = await makeEngine(this.#cross, this.#options(report), this.#context.plan.root, 'i586');
    return this.#engine.why;
  }

  async makeNative(): Why {
    const { cache, plan } = this.#context;
    const result = await compileNativeI586(cache, this.#cross, plan.root);
    this.#context.native = result.folder;
    return result.why;
  }

  scan(): Why {
    return scanPrograms(this.#context.cache, this.#cross, programsOf(this.#parts()));
  }

  async makeTree(): Why {
    const context = this.#context;
    const { apt } = this.#cross;
    context.packages = await unpackPackages(context.cacheFolder, apt, await apt.exact(['base-files']));
    context.tree = await assembleRoot(context, this.#parts());
    return 'always';
  }

  async makeKernels(report: StepReport): Why {
    const context = this.#context;
    const parts: KernelPart[] = [];
    let why: string | undefined;
    for (const given of context.plan.kernels) {
      let source: KernelSource = given;
      if (given.form === 'stock') {
        const config = path.join(context.plan.root, 'rootfs/i586/kernel.config');
        const compiled = await compileKernel(context.cache, this.#cross, config, this.#options(report));
        source = { ...given, form: 'folder', path: compiled.folder };
        why = compiled.why;
      }
      const part = await makeKernelPart(context, source, namesTaken(context.plan.kernels, parts));
      for (const { text } of part.findings) report.warn(`kernel ${part.name}: ${text}`);
      if (source.name === undefined) report.notice(`kernel ${part.release} is called ${part.name}`);
      parts.push(given.form === 'stock' ? { ...part, form: 'stock' } : part);
      why ??= part.why;
    }
    context.kernels = parts;
    return why;
  }

  async makeMedia(report: StepReport): Why {
    this.#report = report;
    const parts = this.#parts();
    const busybox = programsOf(parts).get('busybox') as string;
    this.#context.compiled = { busybox, packages: await compiledPackages(this.#context, parts) };
    return await makeMedia(this.#context, report);
  }

  #parts(): CompiledParts {
    return {
      cross: this.#cross,
      userland: this.#userland,
      engine: this.#engine,
      native: made(this.#context, 'native'),
    };
  }

  #options(report: StepReport): CrossOptions {
    const { cacheFolder: cache, signal, plan } = this.#context;
    const { mirror, keyring, 'no-cache': fresh } = plan.options;
    this.#report = report;
    return { cache, signal, mirror, keyring, fresh, notice: (text) => this.#report?.notice(text) };
  }
}
