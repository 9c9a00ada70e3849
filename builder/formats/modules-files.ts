// Reads depmod's index files and resolves the dependencies between kernel modules.
import { moduleName } from './kernel-module.ts';

/** The modules of one kernel according to depmod's text files. All maps are keyed by module name. */
export interface ModuleIndex {
  /** The path below `lib/modules/RELEASE/`. */
  readonly paths: ReadonlyMap<string, string>;
  /** The direct and indirect dependencies, as modules.dep lists them. */
  readonly needs: ReadonlyMap<string, readonly string[]>;
  /** The soft dependencies: modules to load before or after this one, if they exist. */
  readonly soft: ReadonlyMap<string, readonly string[]>;
  /** The modules that are built into the kernel. */
  readonly builtin: ReadonlySet<string>;
  /** For a module that overrides one below `kernel/`, the path of the overridden module. */
  readonly overridden?: ReadonlyMap<string, string>;
}

/** The content of the index files in `lib/modules/RELEASE/`. A missing file is an empty string. */
export interface ModuleTexts {
  readonly dep: string;
  readonly softdep: string;
  readonly builtin: string;
}

/** Parses modules.dep, modules.softdep and modules.builtin. Other lines, such as depmod's comments, are skipped. */
export function readModuleIndex(texts: ModuleTexts): ModuleIndex {
  const paths = new Map<string, string>();
  const needs = new Map<string, string[]>();
  for (const line of texts.dep.split('\n')) {
    const found = /^([^:\s]+):\s*(.*)$/.exec(line);
    if (!found) continue;
    const file = found[1] as string;
    paths.set(moduleName(file), file);
    needs.set(moduleName(file), splitFields(found[2] as string).map(moduleName));
  }
  return {
    paths,
    needs,
    soft: readSoftDeps(texts.softdep),
    builtin: new Set(splitFields(texts.builtin).map(moduleName)),
  };
}

/** Parses lines of the form `softdep NAME pre: A B post: C`. */
function readSoftDeps(text: string): Map<string, string[]> {
  const soft = new Map<string, string[]>();
  for (const line of text.split('\n')) {
    const [field, name, ...rest] = splitFields(line);
    if (field !== 'softdep' || name === undefined) continue;
    const named = rest.filter((dependency) => !dependency.endsWith(':')).map(moduleName);
    const key = moduleName(name);
    soft.set(key, [...(soft.get(key) ?? []), ...named]);
  }
  return soft;
}

function splitFields(text: string): string[] {
  return text.split(/\s+/).filter((field) => field !== '');
}

/** Returns `wanted` with all hard and soft dependencies, recursively. Unknown names are left out. */
export function moduleClosure(index: ModuleIndex, wanted: Iterable<string>): Set<string> {
  const chosen = new Set<string>();
  const pending = [...wanted].map(moduleName);
  for (let name = pending.pop(); name !== undefined; name = pending.pop()) {
    if (chosen.has(name) || !index.paths.has(name)) continue;
    chosen.add(name);
    pending.push(...(index.needs.get(name) ?? []), ...(index.soft.get(name) ?? []));
  }
  return chosen;
}

/**
 * Returns modules.dep with soft dependencies turned into hard ones. busybox's modprobe ignores soft dependencies, and
 * r8169, for example, gets no link without its PHY driver.
 */
export function hardenSoftDeps(dep: string, softdep: string): string {
  const index = readModuleIndex({ dep, softdep, builtin: '' });
  const lines = dep.split('\n').map((line) => {
    const file = line.split(':')[0] ?? '';
    const name = moduleName(file);
    const extra = [...moduleClosure(index, index.soft.get(name) ?? [])]
      .filter(
        (dependency) =>
          dependency !== name && !index.needs.get(name)?.includes(dependency) && !dependsOn(index, dependency, name),
      )
      .map((dependency) => index.paths.get(dependency) as string);
    return extra.length === 0 ? line : `${line.trimEnd()} ${extra.join(' ')}`;
  });
  return lines.join('\n');
}

/** A soft dependency that needs the module itself would create a cycle. `post:` dependencies do that. */
function dependsOn(index: ModuleIndex, dependency: string, name: string): boolean {
  return moduleClosure(index, [dependency]).has(name);
}
