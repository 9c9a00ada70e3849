/* Sends the server's replies. */
#include "request.h"

#include <errno.h>

#include "../wire.h"
#include "cache/host-cache.h"
#include "cache/names.h"

int checked(long value)
{
	return value < 0 ? -errno : (int)value;
}

void reply(const struct ticket *ticket, struct node *subject, int result, const void *data)
{
	size_t length = result < 0 ? 0 : (size_t)result;
	/* The kernel refuses a reply with one of its internal errors, which an NFS mount can let through. */
	int error = result >= 0 ? 0 : result <= -512 ? -EIO : result;
	struct fuse_out_header head = { (uint32_t)(sizeof head + length), error, ticket->unique };
	struct frame frame = { .type = FRAME_REPLY, .volume = ticket->volume, .flags = ticket->flags };
	frame.cost = ticket->cost;
	frame.handle = ticket->handle;
	frame.serial = names_serial;
	if (subject != NULL) {
		frame.node = subject->slot;
		frame.rights = cache_rights(subject);
		cache_on_reply(subject);
	}
	if (ticket->flags & FLAG_ANSWERED)
		wire_send(frame, NULL, 0, NULL, 0);
	else
		wire_send(frame, &head, sizeof head, data, length);
}

void send_rights(struct node *node)
{
	struct frame frame = { .type = FRAME_RIGHTS, .volume = node->volume, .node = node->slot };
	frame.rights = cache_rights(node);
	cache_on_reply(node);
	wire_send(frame, NULL, 0, NULL, 0);
}
