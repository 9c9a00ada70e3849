// Installs a head's files and services, and removes them again.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { MFS } from '../../common/model/mfs.ts';
import type { NodeConfig } from '../../common/model/member/node-config.ts';
import { PATHS } from '../../common/model/paths.ts';
import { readKeyFile, writeKeyFile } from '../../system/linux/files/key-file.ts';
import { closeHpcMount } from '../../system/linux/files/hpc-mount.ts';
import { closeMfsMount } from '../../system/linux/files/mfs-mount.ts';
import { removeNamespace } from '../../system/linux/net/netns.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { migrateSoftwareFile } from '../../system/linux/files/software-file.ts';
import {
  existingLinks,
  type HeadLink,
  headLinks,
  LOCAL,
  makeLinks,
  missingDirectories,
  PROFILE,
  removeEmptyDirectories,
  removeLinks,
  slurmProfileLinks,
} from './head-links.ts';
import { headService, type RemovalOptions } from './head-service.ts';
import {
  checkSameAsPackage,
  HEAD_TREE,
  type HeadTreeSource,
  isPackaged,
  removeStagedTrees,
  stageHeadTree,
} from './head-tree.ts';
import { isReadOnly } from './relocate-tree.ts';
import { removeDirectory } from './remove-directory.ts';
import { restoreLabels } from './selinux.ts';

const COMPLETION = 'share/completion.bash';
const MAN_PAGE = 'share/plumpos.1';
const LINK_TARGETS = {
  program: path.join(HEAD_TREE, 'bin/plumpos'),
  completion: path.join(HEAD_TREE, COMPLETION),
  manPage: path.join(HEAD_TREE, MAN_PAGE),
};
const RECORD = path.join(PATHS.headState, 'installed.json');
const NAMESPACE = '/run/netns/plumpos';
const RETRY_HINT = "fix the cause, then run 'sudo plumpos leave' again";

export const HEAD_CONFIG = path.join(PATHS.headState, 'config.json');

/** What a head needs besides its programs and its key. */
export interface HeadSetup {
  readonly version: string;
  /** The name in the cluster. The default is the host name. */
  readonly name: string | undefined;
  /** The commands to link: `plumpos` and the openMosix names. */
  readonly names: readonly string[];
}

/** What a join installs. */
export interface HeadPlan extends HeadSetup {
  readonly source: HeadTreeSource;
  /** The texts of the bash completion script and of plumpos(1). */
  readonly completion: string;
  readonly manPage: string;
}

/** The content of installed.json: what the join created outside its own directories, so that `leave` undoes just that. */
interface InstallRecord {
  readonly links: readonly string[];
  readonly folders: readonly string[];
}

/** Whether this machine has joined as a head, regardless of whether its agent runs. */
export function isHead(): boolean {
  return existsSync(RECORD);
}

/** Installs a head's files and starts its agent. A failure leaves nothing behind. */
export async function installHead(plan: HeadPlan, secret: Uint8Array, say: (line: string) => void): Promise<void> {
  await withDefaultUmask(() => install(plan, secret, say));
}

/** Enables and starts the agent of a joined head. Returns false if it is running already, whether or not it answers. */
export async function wakeHead(say: (line: string) => void): Promise<boolean> {
  return await withDefaultUmask(async () => {
    // /run is empty after a reboot.
    mkdirSync(PATHS.run, { recursive: true, mode: 0o755 });
    const service = headService();
    if (service.isMasked() || !service.isInstalled()) await installService({ keepsEdits: false }, say);
    await service.enable();
    return await service.start();
  });
}

/** The key that this head joined with. */
export function headSecret(): Uint8Array {
  return readKeyFile(PATHS.headSecret);
}

/** Files for all users must not depend on the umask of the user who joins. Private files get explicit modes. */
export async function withDefaultUmask<T>(action: () => Promise<T>): Promise<T> {
  const previous = process.umask(0o022);
  try {
    return await action();
  } finally {
    process.umask(previous);
  }
}

async function install(plan: HeadPlan, secret: Uint8Array, say: (line: string) => void): Promise<void> {
  if (isPackaged()) await checkSameAsPackage(plan.source);
  mkdirSync(PATHS.headState, { recursive: true, mode: 0o700 });
  addToRecord({ links: [], folders: [] });
  try {
    if (!isPackaged()) await installTree(plan, say);
    writeKeyFile(PATHS.headSecret, secret);
    writeHeadConfig(initialConfig(plan));
    await activateHead(plan, say);
  } catch (error) {
    await removeHead().catch((cleanupError: unknown) => {
      throw new PlumpError('PLUMP_SYSTEM', `${messageOf(error)}; and ${messageOf(cleanupError)}`, {
        cause: error,
        hint: RETRY_HINT,
      });
    });
    throw error;
  }
}

async function installTree(plan: HeadPlan, say: (line: string) => void): Promise<void> {
  say(`putting the programs into ${HEAD_TREE}`);
  using staged = await stageHeadTree(plan.source);
  writeHelpFiles(staged.path, plan);
  staged.install();
}

/** Adds the completion script and the manual page to a staged tree. */
export function writeHelpFiles(tree: string, { completion, manPage }: HeadPlan): void {
  mkdirSync(path.join(tree, 'share'), { recursive: true });
  writeFileSync(path.join(tree, COMPLETION), completion);
  writeFileSync(path.join(tree, MAN_PAGE), manPage);
}

export function writeHeadConfig(config: NodeConfig): void {
  writeDurably(HEAD_CONFIG, `${JSON.stringify(config)}\n`, 0o600);
}

/** Prepares the head, and enables and starts its services whatever their state was. */
export async function activateHead(setup: HeadSetup, say: (line: string) => void): Promise<void> {
  await prepareHead(setup, { keepsEdits: false }, say);
  await headService().enable();
  await startService(say);
}

export async function startService(say: (line: string) => void): Promise<void> {
  const service = headService();
  say(service.kind === 'systemd' ? 'starting plumpos.service' : 'starting the agent');
  await service.start();
}

/** Creates the links and directories that are missing, and installs the services. */
export async function prepareHead(
  { names }: HeadSetup,
  units: { readonly keepsEdits: boolean },
  say: (line: string) => void,
): Promise<void> {
  // The release 7.0.0-beta.2 can have overwritten the record.
  addToRecord({ links: existingLinks(names, HEAD_TREE), folders: [] });
  const links = [
    ...(isPackaged() ? linksBesidePackage(names) : linksOfTree(names, say)),
    ...slurmProfileLinks(HEAD_TREE),
  ];
  const files = links.map(({ at }) => at);
  // The record comes first, so that an interruption leaves no link that `leave` does not know.
  addToRecord({ links: files, folders: missingDirectories(files) });
  makeLinks(links);
  makeMfsDirectory();
  mkdirSync(PATHS.spool, { recursive: true, mode: 0o755 });
  mkdirSync(PATHS.run, { recursive: true, mode: 0o755 });
  // dpkg labels the files that it installs.
  await restoreLabels([...(isPackaged() ? [] : [HEAD_TREE]), PATHS.headState, PATHS.run, PATHS.spool], say);
  await installService(units, say);
}

async function installService(units: { readonly keepsEdits: boolean }, say: (line: string) => void): Promise<void> {
  addToRecord({ links: [], folders: await headService().install(units, say) });
}

/** If /usr/local is read-only, the links go into the tree, and login shells get their directory in PATH. */
function linksOfTree(names: readonly string[], say: (line: string) => void): HeadLink[] {
  if (!isReadOnly(LOCAL)) return headLinks(names, LINK_TARGETS);
  const local = path.join(HEAD_TREE, 'share/local');
  const profile = { at: PROFILE, to: path.join(HEAD_TREE, 'share/profile.sh') };
  writeFileSync(profile.to, `PATH="$PATH:${local}/bin"\n`);
  say(`${LOCAL} is read-only, so the commands are in ${local}/bin, which is in PATH from your next login`);
  say(`with sudo, name the whole path: sudo ${LINK_TARGETS.program} …`);
  return [...headLinks(names, LINK_TARGETS, local), ...(existsSync(PROFILE) ? [] : [profile])];
}

/**
 * The package has `plumpos`, its completion and its manual page, so an earlier join's links for them are removed. The
 * openMosix names stay out of the package, because other packages have programs such as `migrate`.
 */
function linksBesidePackage(names: readonly string[]): HeadLink[] {
  const superseded = readRecord().links.filter((link) => path.parse(link).name === 'plumpos');
  removeLinks(superseded, HEAD_TREE);
  const oldNames = names.filter((name) => name !== 'plumpos');
  return headLinks(oldNames, { ...LINK_TARGETS, manPage: undefined });
}

/** A head whose root directory is read-only works without /mfs. */
function makeMfsDirectory(): void {
  if (readdirSync('/').includes(path.basename(MFS.directory))) return;
  addToRecord({ links: [], folders: [MFS.directory] });
  try {
    mkdirSync(MFS.directory);
  } catch (error) {
    if (!['EROFS', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

/**
 * Stops the agent and removes everything that {@link installHead} created. The install record is removed last.
 * @throws PlumpError PLUMP_SYSTEM if something remains; the call can be repeated
 */
export async function removeHead(): Promise<void> {
  await uninstall({ programs: isPackaged() ? [] : [HEAD_TREE], state: [PATHS.headState] });
}

/** Like {@link removeHead}, but keeps the programs and the state, from which {@link prepareHead} restores the head. */
export async function deactivateHead(options: RemovalOptions): Promise<void> {
  await uninstall({ programs: [], state: [] }, options);
  writeRecord({ links: [], folders: [] });
}

async function uninstall(
  { programs, state }: Record<'programs' | 'state', readonly string[]>,
  options: RemovalOptions = {},
): Promise<void> {
  const { links, folders } = readRecord();
  const problems: string[] = [];
  const step = async (action: () => Promise<void> | void) => {
    try {
      await action();
    } catch (error) {
      problems.push(messageOf(error));
    }
  };
  await step(() => headService().remove(options));
  // The supervisor may still restart the agent, so its files must stay.
  if (problems.length > 0) throw removalError(`the agent could not be stopped: ${problems.join('; ')}`);
  await step(() => removeLinks(links, HEAD_TREE));
  if (options.keepsRunning !== true) {
    // An agent that was killed leaves its namespace behind.
    await step(() => removeNamespace(NAMESPACE));
    await step(closeMfsMount);
    await step(() => closeHpcMount(PATHS.hpc));
    await step(() => rmSync(PATHS.criuCache, { force: true }));
    await step(() => removeDirectory(PATHS.run));
    await step(() => removeDirectory(PATHS.spool));
  }
  removeEmptyDirectories(folders);
  await step(removeStagedTrees);
  for (const directory of programs) await step(() => removeDirectory(directory));
  if (problems.length === 0) for (const directory of state) await step(() => removeDirectory(directory));
  if (problems.length > 0) throw removalError(`not everything could be undone: ${problems.join('; ')}`);
}

function removalError(message: string): PlumpError {
  return new PlumpError('PLUMP_SYSTEM', message, { hint: RETRY_HINT });
}

function initialConfig({ version, name }: HeadPlan): NodeConfig {
  const hostname = name === undefined ? {} : { hostname: name };
  return { format: 1, image: 'head', version, addresses: [], noDhcp: true, role: 'single', debug: false, ...hostname };
}

function addToRecord(added: InstallRecord): void {
  const { links, folders } = readRecord();
  writeRecord({
    links: [...new Set([...links, ...added.links])],
    folders: [...new Set([...folders, ...added.folders])],
  });
}

function writeRecord(record: InstallRecord): void {
  migrateSoftwareFile(PATHS.headState);
  writeDurably(RECORD, `${JSON.stringify(record)}\n`, 0o600);
}

function readRecord(): InstallRecord {
  const strings = (value: unknown) =>
    Array.isArray(value) ? value.filter((item): item is string => typeof item === 'string') : [];
  try {
    const record = JSON.parse(readFileSync(RECORD, 'utf8')) as Record<string, unknown>;
    return { links: strings(record['links']), folders: strings(record['folders']) };
  } catch {
    return { links: [], folders: [] };
  }
}
