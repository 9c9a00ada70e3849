// Holds the planned content of the root file system before it is packed.
import type { BaseKind } from './addon-owners.ts';

/**
 * One path of the root file system. A file's `owner` names the package or component that provides it, and `suite` that
 * package's Debian suite if it is not the image's.
 */
export type RootEntry =
  | { readonly kind: 'folder'; readonly mode: number }
  | { readonly kind: 'link'; readonly target: string }
  | {
      readonly kind: 'file';
      readonly mode: number;
      readonly source: string;
      readonly owner: string;
      readonly suite?: string;
    };

/** The entries of a root file system by path. Paths have no leading slash. */
export class RootTree {
  readonly #entries = new Map<string, RootEntry>();

  /** Adds or replaces an entry and creates its parent directories. */
  add(path: string, entry: RootEntry): void {
    const parts = path.split('/');
    for (let depth = 1; depth < parts.length; depth++) {
      const parent = parts.slice(0, depth).join('/');
      if (!this.#entries.has(parent)) this.#entries.set(parent, { kind: 'folder', mode: 0o755 });
    }
    this.#entries.set(path, entry);
  }

  has(path: string): boolean {
    return this.#entries.has(path);
  }

  /** Returns all entries sorted by path, which puts each directory before its content. */
  sorted(): [path: string, entry: RootEntry][] {
    return [...this.#entries].toSorted(([a], [b]) => (a < b ? -1 : 1));
  }

  /** Returns the type of each path, for checking add-ons against the base system. */
  kinds(): ReadonlyMap<string, BaseKind> {
    return new Map([...this.#entries].map(([path, entry]) => [path, entry.kind]));
  }
}
