/* Finds the changes at home that inotify does not report. */
#include "barrier.h"

#include <poll.h>

#include "../covered.h"
#include "changes.h"
#include "invalidations.h"

void barrier_update_mounts(void)
{
	if (!covered_take_change())
		return;
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot)) {
		const struct name *name = node_name(node);
		if (name == NULL)
			continue;
		int is_covered = covered_test_node(node, name->text);
		if (is_covered == node->is_covered)
			continue;
		node->is_covered = (uint8_t)is_covered;
		invalidate_node(node, WITH_CONTENTS);
		changes_check_children(node);
	}
}

void barrier_run(enum barrier_extent extent)
{
	if (poll(&(struct pollfd){ covered_table_fd, POLLPRI, 0 }, 1, 0) > 0)
		covered_reload();
	barrier_update_mounts();
	changes_check_unsure(extent == INSTALLED_FILES);
}
