// Serialises NFS mounts that need different client identifiers.
import { mkdirSync, writeFileSync } from 'node:fs';
import { mount, unmount } from '../../linux/mounts.ts';
import type { NetworkNamespace } from '../../linux/netns.ts';

/**
 * The kernel has one NFS client identifier per network namespace and reads it during each mount. Mounts with the same
 * identifier therefore run concurrently, and the others wait.
 */
export class NfsClientIdLock {
  readonly #namespace: NetworkNamespace;
  readonly #mountPoint: string;
  #ready = false;
  #current: string | undefined;
  #users = 0;
  #waiting: (() => void)[] = [];

  constructor(namespace: NetworkNamespace, mountPoint: string) {
    this.#namespace = namespace;
    this.#mountPoint = mountPoint;
  }

  async use<T>(identifier: string, work: () => Promise<T>): Promise<T> {
    while (this.#users > 0 && (this.#current !== identifier || this.#waiting.length > 0))
      await new Promise<void>((resolve) => void this.#waiting.push(resolve));
    this.#users++;
    try {
      if (this.#current !== identifier) this.#write(identifier);
      return await work();
    } finally {
      this.#users--;
      if (this.#users === 0) for (const wake of this.#waiting.splice(0)) wake();
    }
  }

  /** The sysfs file belongs to the network namespace in which sysfs was mounted, so this mounts it in the overlay's. */
  #write(identifier: string): void {
    if (!this.#ready) {
      mkdirSync(this.#mountPoint, { recursive: true });
      unmount(this.#mountPoint);
      this.#namespace.run(() => mount({ source: 'sysfs', target: this.#mountPoint, type: 'sysfs' }));
      this.#ready = true;
    }
    writeFileSync(`${this.#mountPoint}/fs/nfs/net/nfs_client/identifier`, identifier);
    this.#current = identifier;
  }
}
