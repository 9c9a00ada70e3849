/*
 * Forwards the bytes of a connected pair. Between two relays they travel in frames: a 32-bit little-endian length and
 * that many bytes. A length of 0 says that the sender's deputy or shim is gone. Once each relay has sent that, the
 * connection is free for the greeting of another job. Anything irregular closes it instead.
 */
#ifndef RELAY_FORWARD_H
#define RELAY_FORWARD_H

#include "pair.h"

/* Acts on the poll results of a pair in PAIR_OPEN or PAIR_ENDING. */
void forward_bytes(struct pair *pair, const struct pollfd fds[2]);

#endif
