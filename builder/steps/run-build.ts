// Runs the steps of a build in a temporary directory, with a log.
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import path from 'node:path';
import { messageOf, PlumpError } from '#runtime/common/base/errors.ts';
import type { Io } from '#runtime/common/cli/verb.ts';
import { cacheFolder } from '../cache/cache-folder.ts';
import { checkFreeSpace } from '../cache/free-space.ts';
import { StepCache } from '../cache/step-cache.ts';
import { sweepCache } from '../cache/sweep-cache.ts';
import { withCurrentPackages } from '../host/apt/moving-archive.ts';
import type { BuildPlan } from '../plan/build-plan.ts';
import { type ProgressStyle, runSteps, type Step } from '../progress/build-progress.ts';
import type { BuildContext } from './build-context.ts';

export interface BuildRequest {
  readonly plan: BuildPlan;
  stepsOf(context: BuildContext): Step[];
  readonly wifiConfig?: string | undefined;
  /** Where the log of a successful build goes. */
  readonly logFile?: string;
}

/** Returns the context with the results of all steps. Its work directory is gone by then. */
export async function runBuild({ plan, stepsOf, wifiConfig, logFile }: BuildRequest, io: Io): Promise<BuildContext> {
  const cacheDir = cacheFolder(io.env);
  await checkFreeSpace(cacheDir, plan.out, plan.options);
  mkdirSync(cacheDir, { recursive: true });
  const work = mkdtempSync(path.join(cacheDir, '.build-'));
  // Remove the work directory even if a second Ctrl-C calls process.exit.
  const clean = () => rmSync(work, { recursive: true, force: true });
  process.on('exit', clean);
  const log = new BuildLog(path.join(work, 'build.log'));
  const cache = new StepCache(cacheDir, { use: !plan.options['no-cache'] });
  const attempt = async () => {
    const failure = new AbortController();
    const signal = AbortSignal.any([io.signal, failure.signal]);
    const warnings: string[] = [];
    const context: BuildContext = { plan, cacheFolder: cacheDir, cache, work, signal, wifiConfig, warnings };
    const record = (line: string, warning?: string) => {
      log.write(line);
      if (warning !== undefined) warnings.push(warning);
    };
    const stop = () => failure.abort();
    await runSteps(stepsOf(context), styleOf(plan, io), io, record, stop);
    return context;
  };
  try {
    const context = await withCurrentPackages(attempt);
    if (logFile !== undefined) await copyFile(log.file, logFile);
    await sweepCache(cacheDir);
    return context;
  } catch (error) {
    throw await explainFailure(error, log, cacheDir, io);
  } finally {
    clean();
    process.off('exit', clean);
  }
}

function styleOf(plan: BuildPlan, io: Io): ProgressStyle {
  if (plan.options.json) return 'json';
  // The animated list is drawn on standard output, so it is used only if that is a terminal.
  return io.interactive && io.terminal ? 'moving' : 'plain';
}

/** Appends lines to the build log. Write errors, such as a full disk, are ignored. */
class BuildLog {
  readonly file: string;

  constructor(file: string) {
    this.file = file;
    appendFileSync(file, '');
  }

  write(line: string): void {
    try {
      appendFileSync(this.file, `${line}\n`);
    } catch {
      // The running step will hit the same error and report it.
    }
  }
}

/** Saves the log of a failed build in the cache, and returns the error to show to the user. */
async function explainFailure(error: unknown, log: BuildLog, cacheDir: string, io: Io): Promise<unknown> {
  if (io.signal.aborted) return new PlumpError('PLUMP_STOPPED', 'stopped');
  log.write(error instanceof Error ? (error.stack ?? error.message) : String(error));
  const savedLog = path.join(cacheDir, 'build.log');
  const saved = await copyFile(log.file, savedLog).then(
    () => true,
    () => false,
  );
  if (saved) io.err(`the build log is in ${savedLog}`);
  if (!(error instanceof PlumpError) && /ENOSPC|no space left on device/i.test(messageOf(error)))
    return new PlumpError('PLUMP_DISK', `the disk is full: ${messageOf(error).trim().split('\n').at(-1)}`, {
      cause: error,
      hint: 'free some space, or choose another directory with --out DIR or PLUMPOS_CACHE=DIR',
    });
  return error;
}
