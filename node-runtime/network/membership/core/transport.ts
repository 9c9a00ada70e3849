// The interface through which the membership protocol sends its messages.
import type { Message, Update } from '../../../common/model/member/gossip-message.ts';

/** Sends to overlay addresses. Messages may be lost, duplicated, delayed or reordered. */
export interface Transport {
  /** Sends a message with as many of `offered`, in order, as fit. Returns their number, and never throws. */
  send(to: string, message: Message, offered: readonly Update[]): number;
}
