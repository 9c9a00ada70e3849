// The interactive, full-screen mode of `plumpos mon`.
import { messageOf } from '../../../common/base/errors.ts';
import type { AgentClient } from '../../client/agent-client.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { FullScreen, type Terminal } from '../../../common/terminal/full-screen.ts';
import { afterKey } from './mon-keys.ts';
import { followMoves, pause } from './mon-moves.ts';
import { type MonData, type MonView, monPicture } from './mon-picture.ts';

export interface WatchMembers {
  readonly agent: Pick<AgentClient, 'nodes' | 'follow'>;
  readonly view: MonView;
  readonly everyMs: number;
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
}

/** Updates within this time are drawn together. */
const REDRAW_DELAY_MS = 50;

/**
 * Shows the chart until the user quits or the signal aborts.
 * @throws PlumpError PLUMP_NO_AGENT if the first request gets no answer.
 */
export async function watchMembers(deps: WatchMembers): Promise<void> {
  const { agent, everyMs } = deps;
  const first = await agent.nodes('missing');
  const quit = new AbortController();
  const signal = AbortSignal.any([deps.signal, quit.signal]);
  const aborted = new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve(), { once: true }));
  using picture = new LivePicture(deps, first, () => quit.abort());
  const moves = followMoves(agent, signal, (lines) => picture.change({ moves: lines }));
  while (!signal.aborted) {
    await pause(everyMs, signal);
    if (signal.aborted) break;
    const refreshed = agent.nodes('missing').then(
      (nodes) => picture.change({ nodes, trouble: undefined }),
      // Show the error and keep polling, because a restarting agent is back in a moment.
      (error: unknown) => picture.change({ trouble: messageOf(error) }),
    );
    // Quitting must work even while the agent does not answer.
    await Promise.race([refreshed, aborted]);
  }
  await moves;
}

/** Holds the data and the view, and redraws when either changes. */
class LivePicture implements Disposable {
  readonly #screen: FullScreen;
  #view: MonView;
  #data: MonData;
  #timer: NodeJS.Timeout | undefined;
  #disposed = false;

  constructor({ view, terminal }: WatchMembers, nodes: readonly NodeView[], quit: () => void) {
    this.#view = view;
    this.#data = { nodes, moves: [] };
    const key = (pressed: string) => {
      const next = afterKey(this.#view, pressed, this.#data.nodes.length);
      if (next === 'quit') return quit();
      this.#view = next;
      this.#draw();
    };
    this.#screen = new FullScreen(terminal, { key, resized: () => this.#draw() });
    this.#draw();
  }

  change(what: Partial<MonData>): void {
    if (this.#disposed) return;
    this.#data = { ...this.#data, ...what };
    this.#timer ??= setTimeout(() => this.#draw(), REDRAW_DELAY_MS);
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    clearTimeout(this.#timer);
    this.#screen[Symbol.dispose]();
  }

  #draw(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#screen.show(monPicture(this.#data, this.#view, this.#screen.size()));
  }
}
