/*
 * Keeps the descriptor of a system file for as long as the host may have that file open. The server has no handle for
 * such an open, and could not find the file again after an upgrade has replaced it.
 */
#include "recalls.h"

#include "../../wire.h"
#include "host-cache.h"
#include "invalidations.h"
#include "lifetimes.h"

static unsigned recalled_count;

static void send_recall(struct node *node, uint8_t flags)
{
	struct frame frame = { .type = FRAME_RECALL, .volume = node->volume, .flags = flags, .node = node->slot };
	cache_on_recalled(node);
	frame.rights = cache_rights(node);
	wire_send(frame, NULL, 0, NULL, 0);
}

void recalls_withdraw(struct node *node)
{
	send_recall(node, FLAG_ANSWERED);
}

/* Closes the node's descriptor. If the host may have opened the node by itself, that waits for its FRAME_UNUSED. */
static void close_or_recall(struct node *node, int is_resting)
{
	if (!node->cache->host_may_open)
		return node_close(node);
	/* A resting server has no jobs. A busy one needs its other descriptors for handles. */
	if (is_resting || recalled_count >= max_descriptors / 4) {
		recalls_withdraw(node);
		return node_close(node);
	}
	send_recall(node, 0);
	node->is_recalled = 1;
	recalled_count++;
	node_touch(node);
}

void recalls_finish(struct node *node)
{
	if (node == NULL || !node->is_recalled)
		return;
	node->is_recalled = 0;
	recalled_count--;
	/* The host may have got its right again since the recall. */
	if (!node->cache->host_may_open && node_is_closable(node))
		node_close(node);
	node_touch(node);
	node_forget(node, 0);
}

/* A kernel with much memory would never forget a file. Jobs have mounts only on directories and system files. */
void recalls_trim(int is_resting)
{
	for (struct node *node; (node = nodes_next_to_close()) != NULL;) {
		close_or_recall(node, is_resting);
		struct name *name = node_name(node);
		if (node_count > MAX_NODES / 4 && !node->is_precious && !node->cache->is_system && name != NULL)
			invalidate_name(name->parent, name->text);
	}
}
