// Follows the server's stream of snapshots, reconnects when it ends, and notices when the data is stale.
import { useEffect, useState } from 'preact/hooks';
import type { Snapshot } from '../wire.ts';
import { NO_ANSWER, parseAnswer, Refusal, request } from './api.ts';

const RETRY_DELAY_MS = 1500;
/** The server sends something every 1 to 3 s. After this long the data is marked as stale. */
const STALE_MS = 8000;
/** A connection that is silent for this long is replaced. */
const IDLE_TIMEOUT_MS = 20_000;

export interface FeedState {
  readonly snapshot?: Snapshot;
  /** Why the snapshot is not current. */
  readonly problem?: string | undefined;
  /** The server refuses this page, so waiting does not help. */
  readonly isRefused?: boolean;
}

export function useFeed(): FeedState {
  const [state, setState] = useState<FeedState>({});
  useEffect(() => {
    const report = (problem: string, isRefused = false) => setState((before) => ({ ...before, problem, isRefused }));
    let staleTimer: ReturnType<typeof setTimeout> | undefined;
    const onEvent = (name: string, data: string) => {
      clearTimeout(staleTimer);
      if (name === 'problem') return report(parseAnswer(data));
      staleTimer = setTimeout(() => report('the server has stopped sending'), STALE_MS);
      setState({ snapshot: parseAnswer<Snapshot>(data) });
    };
    void (async () => {
      for (;;) {
        // A hidden tab disconnects, since a browser allows only six connections to a server.
        const problem = document.hidden ? undefined : await follow(onEvent);
        clearTimeout(staleTimer);
        if (problem instanceof Refusal) report(problem.message, problem.status < 500);
        else if (problem !== undefined) report(problem);
        await pause();
      }
    })();
  }, []);
  return state;
}

/** Waits for the next attempt, or until the tab is shown. */
function pause(): Promise<void> {
  return new Promise((resolve) => {
    const resume = () => {
      document.removeEventListener('visibilitychange', resume);
      resolve();
    };
    document.addEventListener('visibilitychange', resume);
    setTimeout(resume, RETRY_DELAY_MS);
  });
}

/** Reads server-sent events until the stream ends, and returns why it ended. EventSource could not send the token. */
async function follow(onEvent: (name: string, data: string) => void): Promise<string | Refusal> {
  const stop = new AbortController();
  let timer = setTimeout(() => stop.abort(), IDLE_TIMEOUT_MS);
  try {
    const { body } = await request('stream', { signal: stop.signal });
    const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
    for (let text = '', chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
      clearTimeout(timer);
      timer = setTimeout(() => stop.abort(), IDLE_TIMEOUT_MS);
      const blocks = (text + chunk.value).split('\n\n');
      text = blocks.pop() ?? '';
      const [, name, data] = /^event: (\w+)\ndata: (.*)$/s.exec(blocks.at(-1) ?? '') ?? [];
      if (name !== undefined && data !== undefined) onEvent(name, data);
      if (document.hidden) return 'this tab was in the background';
    }
    return 'the server has stopped';
  } catch (error) {
    return error instanceof Refusal ? error : NO_ANSWER;
  } finally {
    clearTimeout(timer);
    stop.abort();
  }
}
