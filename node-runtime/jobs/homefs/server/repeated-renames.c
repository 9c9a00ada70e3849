/* Answers the client while it repeats a rename of home in the host's kernel. See cache/follow.c. */
#include "repeated-renames.h"

#include <errno.h>
#include <sys/stat.h>

#include "cache/leases.h"
#include "entries.h"

/* Returns the displaced name, if the kernel's name with this text can only stand for its file. */
static const struct name *old_name(const struct request *request)
{
	const struct name *name = name_find_displaced(request->node, request->name);
	int is_valid = name != NULL && !name->is_superseded && name->node != NULL && S_ISREG(name->node->identity.type);
	return is_valid && name_find(request->node, request->name) == NULL ? name : NULL;
}

int repeated_look_up(struct request *request)
{
	const struct name *name = old_name(request);
	return name == NULL ? -ENOENT : entries_answer_again(request, name->node);
}

int repeated_rename(struct request *request)
{
	struct file_state state;
	const struct name *name = old_name(request);
	struct node *directory =
		node_at(request->ticket.volume, ((const struct fuse_rename_in *)request->body)->newdir);
	if (name == NULL || directory == NULL || directory->is_covered || node_fd(directory) < 0 ||
	    file_state_at(directory->fd, request->second, &state) < 0 || !node_matches(name->node, &state))
		return -EPERM;
	leases_move_name(directory, request->second, name->node, name->lease);
	return 0;
}
