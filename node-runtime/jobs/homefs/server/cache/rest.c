/* Between a user's jobs, the host has no access and keeps only the system files that anybody may read. */
#include "rest.h"

#include <errno.h>
#include <sys/stat.h>

#include "changes.h"
#include "host-cache.h"
#include "invalidations.h"
#include "recalls.h"
#include "watches.h"
#include "watching.h"

int is_resting;

static int is_public(struct node *node)
{
	struct file_state state;
	return node->cache->is_system && node_state(node, &state) == 0 && (state.attributes.mode & S_IROTH) &&
	       (!S_ISDIR(state.attributes.mode) || (state.attributes.mode & S_IXOTH));
}

/* The host's kernel drops a file together with its last name. */
static void withdraw(struct node *node)
{
	invalidate_node(node, WITH_CONTENTS);
	for (const struct name *name; (name = node_name(node)) != NULL;)
		invalidate_name(name->parent, name->text);
}

int rest_begin(void)
{
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot))
		if (node->handle_count > 0)
			return EBUSY;
	is_resting = 1;
	changes_read(NULL);
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot)) {
		if (!is_public(node))
			withdraw(node);
		cache_on_rest(node);
		recalls_trim(is_resting);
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
}
