/* Passes a migrating job's locks to the target's server. Both servers then have the same open file description. */
#define _GNU_SOURCE
#include "handover.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../process.h"
#include "cache/host-cache.h"
#include "holders.h"
#include "loans.h"
#include "mapped-locks.h"
#include "ranges.h"

static void describe(struct holder *holder, const struct fuse_file_lock *range, struct homefs_lock *lock)
{
	if (holder->secret == 0)
		holder->secret = random_id();
	lock->owner = holder->is_open_file ? HOMEFS_OPEN_FILE : HOMEFS_PROCESS;
	if (holder->kind == HOLDS_FLOCK)
		lock->owner = HOMEFS_FLOCK;
	lock->pid = holder->pid;
	lock->type = range->type;
	lock->start = range->start;
	lock->end = range->end;
	lock->ticket = (struct homefs_ticket){ .secret = holder->secret, .port = server_port };
}

/* A host opens system files by itself, so no server learns when their mappings end. */
static void describe_mappings(const struct node *node, const struct holder *holder, struct homefs_lock *lock,
                              uint32_t shim)
{
	lock->needs_descriptor = node->cache->is_system || mapped_locks_have_other_mapping(node, holder, shim);
	lock->ticket.covers_mappings =
		S_ISREG(node->identity.type) && !node->cache->is_system && mapped_locks_cover_all(node, holder);
}

int handover_list(struct node *node, uint64_t handle, struct homefs_lock *lock, uint32_t shim)
{
	uint32_t index = 0;
	if (holders_have_database(node))
		return -EBUSY;
	LIST_EACH (link, &node->lock_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, link);
		if (lock->job == 0 ? holder->handle != handle : holder->job != lock->job)
			continue;
		LIST_EACH (each, &holder->ranges)
			if (index++ == lock->index) {
				describe(holder, &LIST_ITEM(each, struct range, link)->lock, lock);
				describe_mappings(node, holder, lock, shim);
				return 0;
			}
	}
	return -ENOENT;
}

int handover_adopt(struct node *node, uint64_t handle, const struct homefs_adoption *adoption, uint32_t shim)
{
	const struct homefs_ticket *ticket = &adoption->ticket;
	int fd = -1;
	/* A holder with several ranges is announced before each of them. */
	LIST_EACH (link, &node->lock_holders)
		if (ticket->port != 0 && LIST_ITEM(link, struct holder, link)->borrowed_secret == ticket->secret)
			return 0;
	int error = ticket->port == 0 ? 0 : loans_borrow(node, ticket, &fd);
	if (error != 0)
		return -error;
	struct holder *holder = holders_expect(node, adoption->is_flock ? HOLDS_FLOCK : HOLDS_RANGES, handle, fd);
	if (holder == NULL)
		return -errno;
	holder->job = adoption->job;
	holder->borrowed_secret = ticket->secret;
	holder->is_shared = fd >= 0;
	if (ticket->covers_mappings)
		mapped_locks_attach(node, holder, shim);
	return 0;
}

unsigned handover_count(uint32_t job, int owns)
{
	unsigned count = 0;
	LIST_EACH (link, &all_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, by_server);
		if (holder->job != job)
			continue;
		count += !list_is_empty(&holder->ranges) || holder->database_lock != F_UNLCK;
		if (owns)
			holder->secret = holder->borrowed_secret = holder->is_shared = 0;
	}
	return count;
}
