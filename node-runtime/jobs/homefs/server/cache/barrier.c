/* Finds the changes at home that inotify does not report. */
#include "barrier.h"

#include "../covered.h"
#include "changes.h"
#include "invalidations.h"

static void update_covered_nodes(void)
{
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
	if (covered_take_change())
		update_covered_nodes();
	changes_check_unsure(extent == INSTALLED_FILES);
}
