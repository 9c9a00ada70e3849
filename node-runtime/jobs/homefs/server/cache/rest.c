/* Between a user's jobs, the host keeps its cache but has no access. */
#include "rest.h"

#include <errno.h>

#include "../blocks/block-replies.h"
#include "changes.h"
#include "host-cache.h"
#include "recalls.h"
#include "watches.h"
#include "watching.h"

int is_resting;

int rest_begin(void)
{
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot))
		if (node->handle_count > 0)
			return EBUSY;
	is_resting = 1;
	changes_read(NULL);
	block_replies_rest();
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot)) {
		cache_on_watch_lost(node);
		if (node->cache->contents.needs_proof)
			recalls_withdraw(node);
	}
	/* An open descriptor would keep a deleted file on the disk. */
	nodes_close_all();
	watches_stop();
	return 0;
}

void rest_end(void)
{
	if (!is_resting)
		return;
	watches_start();
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot)) {
		watching_begin_request();
		watching_use(node);
		if (!watches_cover(node))
			changes_lose_watch(node);
		recalls_trim(is_resting);
	}
	is_resting = 0;
	block_replies_wake();
}
