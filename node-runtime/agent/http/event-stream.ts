// Streams the agent's events to a local client as server-sent events.
import type { ServerResponse } from 'node:http';
import { PlumpError } from '../../common/base/errors.ts';
import type { ClusterEvent } from '../../common/model/event.ts';
import type { EventRing } from '../../common/events/events.ts';

/** A client with more unread bytes is disconnected. It can reconnect and resume with `after`. */
const MAX_UNREAD_BYTES = 2 ** 20;
const HEARTBEAT_MS = 15_000;

/** Sends the stored events after number `after`, and then each new event until the client disconnects. */
export function followEvents(events: EventRing, after: number, response: ServerResponse): void {
  const send = (text: string) => {
    if (response.writableLength > MAX_UNREAD_BYTES) response.destroy();
    else response.write(text);
  };
  const subscription = events.follow((event) => send(eventText(event)));
  if (subscription === undefined)
    throw new PlumpError('PLUMP_BUSY', 'too many clients follow the events of this member');
  response.writeHead(200, { 'content-type': 'text/event-stream', 'cache-control': 'no-store' });
  send(': hello\n\n');
  for (const event of events.since(after)) send(eventText(event));
  // The heartbeat lets each end notice when the other is gone.
  const heartbeat = setInterval(() => send(':\n\n'), HEARTBEAT_MS);
  response.on('close', () => {
    clearInterval(heartbeat);
    subscription[Symbol.dispose]();
  });
}

function eventText(event: ClusterEvent): string {
  return `id: ${event.seq}\nevent: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`;
}
