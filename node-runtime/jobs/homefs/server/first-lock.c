/* Leaves the first flock of a new file to its creator. */
#define _GNU_SOURCE
#include "first-lock.h"

#include <fcntl.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "deputies.h"
#include "handles.h"

enum { SECOND_NS = 1000000000 };

/* A birth that is unknown or lies in the future counts as old. */
static int is_new_and_empty(struct node *node)
{
	struct file_state state;
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	uint64_t age = (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec - node->identity.birth;
	return age < SECOND_NS && node_state(node, &state) == 0 && state.attributes.size == 0;
}

enum first_lock_role first_lock_role(struct node *node, const struct fuse_lk_in *in, uint32_t job)
{
	const struct handle *handle = handle_of(node, in->fh);
	if (handle == NULL || !(in->lk_flags & FUSE_LK_FLOCK) || in->lk.type == F_UNLCK)
		return FIRST_LOCK_NONE;
	if (handle->has_created)
		return is_new_and_empty(node) ? FIRST_LOCK_CREATOR : FIRST_LOCK_NONE;
	int is_own = node->has_creator && node->creator == command_of(job);
	return !is_own && is_new_and_empty(node) ? FIRST_LOCK_RIVAL : FIRST_LOCK_NONE;
}

int first_lock_is_taken(struct node *node, uint32_t type)
{
	int fd = reopen_node(node, O_RDONLY);
	if (fd < 0)
		return 0;
	int result = flock(fd, LOCK_NB | (type == F_RDLCK ? LOCK_SH : LOCK_EX));
	close(fd);
	return result < 0;
}
