// Tracks which pages the rounds of a pre-copy have sent, so that each round and the final dump send only the changes.
import { PlumpError } from '../../../common/base/errors.ts';
import { ADDRESS_LIMIT, pieceName } from './memory-copy.ts';
import { append, PAGE_BYTES, type PageRange, type PageRanges, sizeOf, subtract, union } from './page-ranges.ts';
import { type MemoryImage, type MemoryOwner, type PageLayout, WHOLE_IMAGES } from './page-server.ts';
import { fileOf, IN_PARENT, pagemapImage, PRESENT } from './pagemap.ts';
import type { StreamedFile } from './image-stream.ts';

/** The pages of one task in one run of CRIU. */
interface TaskPages {
  readonly sent: PageRanges;
  /** The pages that were not written since the previous round. */
  readonly clean: PageRanges;
}

/** The kernel does not track writes to shared memory, so only the final dump sends it. */
const SKIPPED: MemoryImage = { add: () => undefined, finish: () => [] };

/**
 * The state of one pre-copy, without any I/O. CRIU resets the dirty bits before it sends the pages, so a chain is void
 * after any round that failed.
 */
export class PrecopyChain {
  #valid = new Map<number, PageRanges>();
  readonly #stored = new Map<number, PageRanges>();
  /** The private memory that the final dump has sent. */
  lastSentBytes = 0;

  /** The pages whose contents the target has as of the last round, by the task's PID inside the job. */
  get valid(): ReadonlyMap<number, PageRanges> {
    return this.#valid;
  }

  /** The memory that the pages use on the target. It includes pages that the job has freed since they were sent. */
  get storedBytes(): number {
    return this.#stored.values().reduce((sum, ranges) => sum + sizeOf(ranges), 0);
  }

  /** Begins a round, and returns the layout for its pre-dump. */
  round(): PageLayout {
    const before = this.#valid;
    this.#valid = new Map();
    return {
      hasParent: (owner) => isTaskIn(before, owner),
      open: ({ isShared, id }) => {
        const pid = Number(id);
        if (isShared) return SKIPPED;
        return this.#taskImage(pid, ({ sent, clean }) => {
          const unknown = subtract(clean, before.get(pid) ?? []);
          this.#valid.set(pid, union(sent, subtract(clean, unknown)));
          return [];
        });
      },
    };
  }

  /**
   * Returns the layout for the final dump. If the job runs on afterwards, further rounds can build on that dump.
   * @param zeroPages finds the pages among a frozen task's clean ones that are mapped to the kernel's huge zero page. A
   * task gets it by reading memory that it has released, which sets no dirty bit although the contents have changed.
   */
  final(zeroPages: (pid: number, clean: PageRanges) => PageRanges): PageLayout {
    const before = this.#valid;
    this.#valid = new Map();
    this.lastSentBytes = 0;
    return {
      hasParent: (owner) => isTaskIn(before, owner),
      open: (owner, pagesId) => {
        const pid = Number(owner.id);
        if (owner.isShared) return WHOLE_IMAGES.open(owner, pagesId);
        return this.#taskImage(pid, ({ sent, clean }) => {
          this.lastSentBytes += sizeOf(sent);
          const kept = subtract(clean, zeroPages(pid, clean));
          const [missing] = subtract(kept, before.get(pid) ?? []);
          if (missing) throw untracked(pid, missing[0], 'is not marked as written, but no round has sent it');
          const all = union(sent, kept);
          this.#valid.set(pid, all);
          const image = pagemapImage(pagesId, all.map(inParent));
          return [fileOf(`pages-${pagesId}.img`), fileOf(`pagemap-${pid}.img`, image)];
        });
      },
    };
  }

  #taskImage(pid: number, finish: (pages: TaskPages) => readonly StreamedFile[]): MemoryImage {
    const sent: PageRange[] = [];
    const clean: PageRange[] = [];
    return {
      add: ({ address, pages, flags }) => {
        const start = Number(address);
        const end = start + pages * PAGE_BYTES;
        if (end > ADDRESS_LIMIT) throw untracked(pid, start, 'is beyond the 47-bit address space');
        append((flags & PRESENT) === 0 ? clean : sent, [start, end]);
        return pieceName(pid, start);
      },
      finish: () => {
        this.#stored.set(pid, union(this.#stored.get(pid) ?? [], sent));
        return finish({ sent, clean });
      },
    };
  }
}

function isTaskIn(tasks: ReadonlyMap<number, PageRanges>, { isShared, id }: MemoryOwner): boolean {
  return !isShared && tasks.has(Number(id));
}

function inParent([start, end]: PageRange) {
  return { address: BigInt(start), pages: (end - start) / PAGE_BYTES, flags: IN_PARENT };
}

function untracked(pid: number, address: number, problem: string): PlumpError {
  return new PlumpError(
    'PLUMP_REFUSED',
    `cannot pre-copy task ${pid}: the page at 0x${address.toString(16)} ${problem}`,
  );
}
