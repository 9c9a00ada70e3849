// Reads the agent's server-sent events.
import { once } from 'node:events';
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import { PlumpError } from '../../common/base/errors.ts';
import type { ClusterEvent } from '../../common/model/event.ts';
import { decodeEvent } from './decode.ts';
import { noAgent } from './no-agent.ts';

/** The agent sends a heartbeat every 15 s, so a silence this long means that it is gone. */
const IDLE_TIMEOUT_MS = 60_000;

/** Yields events until the signal aborts or the agent closes the stream. */
export async function* readEventStream(
  socketPath: string,
  after: number,
  signal: AbortSignal,
): AsyncGenerator<ClusterEvent> {
  const sent = request({
    socketPath,
    path: `/v1/events?follow=1&after=${after}`,
    signal,
    timeout: IDLE_TIMEOUT_MS,
  }).end();
  const reason = `the agent's event stream timed out: no data for ${IDLE_TIMEOUT_MS / 1000} s`;
  sent.on('timeout', () => sent.destroy(new PlumpError('PLUMP_TIMEOUT', reason)));
  try {
    const response = await awaitResponse(sent);
    for await (const block of blocks(response)) {
      const data = /^data: (.*)$/m.exec(block)?.[1];
      if (data !== undefined) yield decodeEvent(JSON.parse(data));
    }
  } catch (error) {
    if (signal.aborted) return;
    throw error instanceof PlumpError ? error : noAgent(error);
  }
}

async function awaitResponse(sent: ClientRequest): Promise<IncomingMessage> {
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  if (response.statusCode === 200) return response;
  throw new PlumpError('PLUMP_BUSY', `the agent refused to stream its events (HTTP ${response.statusCode})`);
}

async function* blocks(response: IncomingMessage): AsyncGenerator<string> {
  let text = '';
  response.setEncoding('utf8');
  for await (const chunk of response as AsyncIterable<string>) {
    const parts = (text + chunk).split('\n\n');
    text = parts.pop() ?? '';
    yield* parts;
  }
}
