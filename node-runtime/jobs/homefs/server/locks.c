/* The requests for locks. A wait polls, so that it needs no thread and can be interrupted at any time. */
#define _GNU_SOURCE
#include "locks.h"
#include "../wire.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "cache/barrier.h"
#include "cache/changes.h"
#include "cache/freshness.h"
#include "cache/host-cache.h"
#include "cache/installed.h"
#include "cache/invalidations.h"
#include "cache/proofs.h"
#include "databases.h"
#include "fence.h"
#include "first-lock.h"
#include "handles.h"
#include "holders.h"
#include "mapped-locks.h"
#include "native/clock.h"

enum { MAX_WAITERS = 4096, MAX_DELAY_MS = 50, WAITS = NO_REPLY + 1 };

/* They are in the order of their arrival. The node is kept as an id, because a hostile host may forget it meanwhile. */
static struct waiter {
	struct ticket ticket;
	uint64_t node;
	struct fuse_lk_in in;
	uint32_t job;
	/* Otherwise it only waits for the first lock of a new file, or for the host's turn at a database. */
	int blocks;
	struct database_wait turn;
} waiters[MAX_WAITERS];
static size_t waiter_count;
static long delay_ms;
static long long retry_at;

static void retry_soon(void)
{
	delay_ms = 0;
	retry_at = 0;
}

/* A lock may guard any file that the job has mapped, and a store at home causes no event. */
static void refresh_other_files(const struct node *locked, uint32_t job, struct ticket *ticket)
{
	for (struct handle *each = NULL; (each = handles_next_of_job(job, each)) != NULL;) {
		struct node *node = each->node;
		if (node == locked || each->access == O_WRONLY || !S_ISREG(node->identity.type) ||
		    node->cache->is_system || node->program != NULL || node->is_locked_by_sqlite ||
		    holders_have_database(node))
			continue;
		proofs_check_now(node, each->fd);
		/* LMDB maps its data without asking for the size again. */
		if (holders_have_database(locked))
			invalidate_size(node);
		ticket->flags |= FLAG_BARRIER;
	}
}

/*
 * Whoever gets a lock must see what its last holder wrote, also through a mapping. The shared memory of a database is
 * current for as long as this host has it to itself. A package manager guards installed software with some other
 * file's lock, so every lock is a barrier for that.
 */
static int try_lock(struct node *node, const struct fuse_lk_in *in, uint32_t job, struct ticket *ticket)
{
	int had_database = holders_have_database(node), result = holders_set(node, in, job);
	if (result < 0 || in->lk.type == F_UNLCK)
		return result;
	changes_read(NULL);
	ticket->flags |= FLAG_ORDERED;
	node->is_locked_by_sqlite = (uint8_t)databases_is_lock_of_sqlite(node, in);
	if (host_caches && !node->is_locked_by_sqlite && !had_database)
		refresh_other_files(node, job, ticket);
	/* SQLite has opened the database and its log before this lock, and another machine may have written them since.
	 */
	int is_of_database = host_caches && holders_is_database_byte(node, in);
	if (is_of_database && !had_database)
		barrier_run(ALL_FILES);
	else if (installed_has_declarations())
		barrier_run(INSTALLED_FILES);
	if (is_of_database || installed_has_declarations())
		ticket->flags |= FLAG_BARRIER;
	return had_database || S_ISDIR(node->identity.type) ? 0 : freshness_ensure(node, ticket, NULL, 1);
}

static int error_of(const struct node *node, uint64_t id)
{
	const struct handle *handle = handle_of(node, id);
	return handle == NULL ? 0 : -handle->error;
}

/* LMDB sets its lock file up only if its first request succeeds, so even that one waits for the other members. */
static int awaits_turn(struct node *node, const struct waiter *waiter)
{
	const struct fuse_lk_in *in = &waiter->in;
	return in->lk.start == LMDB_BYTE && (waiter->blocks || in->lk.type == F_WRLCK) &&
	       !holders_have_database(node) && holders_is_database_byte(node, in);
}

/* Two such jobs may be waiting for each other. */
static int has_other_database(uint32_t job)
{
	for (struct handle *each = NULL; (each = handles_next_of_job(job, each)) != NULL;)
		if (holders_have_database(each->node))
			return 1;
	return 0;
}

/* Returns the result, or WAITS. */
static int attempt(struct node *node, struct waiter *waiter, int is_first)
{
	if (waiter->in.lk.type != F_UNLCK && fence_has_given_up(waiter->job))
		return -EIO;
	enum first_lock_role role = waiter->blocks ? FIRST_LOCK_NONE : first_lock_role(node, &waiter->in, waiter->job);
	if (role == FIRST_LOCK_RIVAL && !(is_first && first_lock_is_taken(node, waiter->in.lk.type)))
		return WAITS;
	int result = try_lock(node, &waiter->in, waiter->job, &waiter->ticket);
	if (result == -EAGAIN && awaits_turn(node, waiter))
		return databases_note_wait(node, &waiter->turn, has_other_database(waiter->job)) ? -ENOLCK : WAITS;
	return result == -EAGAIN && (waiter->blocks || role == FIRST_LOCK_CREATOR) ? WAITS : result;
}

int locks_set(struct request *request)
{
	const struct fuse_lk_in *in = request->body;
	const struct fuse_in_header *head = request->head;
	struct waiter waiter = { request->ticket,     head->nodeid, *in, head->gid, head->opcode == FUSE_SETLKW,
		                 { .job = head->gid } };
	int result = attempt(request->node, &waiter, 1);
	request->ticket = waiter.ticket;
	retry_soon();
	if (result == 0 && in->lk.type == F_UNLCK)
		return error_of(request->node, in->fh);
	if (result != WAITS)
		return result;
	if (waiter_count == MAX_WAITERS)
		return -ENOLCK;
	waiters[waiter_count++] = waiter;
	return NO_REPLY;
}

/* The lock may guard the names in the directory, so the host must first drop those that have changed. */
int locks_set_directory(struct request *request, uint64_t handle, uint32_t operation)
{
	uint32_t type = operation == LOCK_SH ? F_RDLCK : operation == LOCK_EX ? F_WRLCK : F_UNLCK;
	uint32_t job = request->head->gid;
	/* The owner 0 stands for a lock that is expected. */
	struct fuse_lk_in in = {
		.fh = handle, .owner = handle + 1, .lk = { 0, INT64_MAX, type, 0 }, .lk_flags = FUSE_LK_FLOCK
	};
	if (!S_ISDIR(request->node->identity.type) || !host_caches)
		return -ENOTTY;
	if (type == F_UNLCK && operation != LOCK_UN)
		return -EINVAL;
	if (type != F_UNLCK && fence_has_given_up(job))
		return -EIO;
	int result = try_lock(request->node, &in, job, &request->ticket);
	request->ticket.flags |= result == 0 && type != F_UNLCK ? FLAG_BARRIER : 0;
	return result;
}

static void answer_waiter(size_t index, int result)
{
	const struct waiter *waiter = &waiters[index];
	databases_end_wait(&waiter->turn);
	if (result != NO_REPLY)
		reply(&waiter->ticket, node_at(waiter->ticket.volume, waiter->node), result, NULL);
	memmove(&waiters[index], &waiters[index + 1], (--waiter_count - index) * sizeof waiters[0]);
}

int locks_retry(void)
{
	if (waiter_count > 0 && time_until(retry_at) == 0) {
		/* An absent host would keep the lock from everybody else, and could not use it. */
		for (size_t i = wire_is_up() ? 0 : waiter_count; i < waiter_count;) {
			struct waiter *waiter = &waiters[i];
			struct node *node = node_at(waiter->ticket.volume, waiter->node);
			int result = node == NULL ? -ESTALE : attempt(node, waiter, 0);
			if (result == WAITS)
				i++;
			else
				answer_waiter(i, result);
		}
		delay_ms = delay_ms < MAX_DELAY_MS ? delay_ms + 1 : MAX_DELAY_MS;
		retry_at = monotonic_ms() + delay_ms;
	}
	return waiter_count == 0 ? -1 : (int)time_until(retry_at);
}

int locks_list_waits(void)
{
	int fd = memfd_create("waits", MFD_CLOEXEC);
	for (size_t i = 0; fd >= 0 && i < waiter_count; i++) {
		const struct node *node = node_at(waiters[i].ticket.volume, waiters[i].node);
		if (node != NULL)
			dprintf(fd, "%llu\n", (unsigned long long)node->identity.inode);
	}
	return fd;
}

/* The kernel restarts an interrupted wait. Other requests always finish, so that no call is left half done. */
int locks_interrupt(struct request *request)
{
	uint64_t unique = ((const struct fuse_interrupt_in *)request->body)->unique;
	for (size_t i = 0; i < waiter_count; i++)
		if ((waiters[i].blocks || waiters[i].turn.since != 0) && waiters[i].ticket.unique == unique &&
		    waiters[i].ticket.volume == request->ticket.volume)
			answer_waiter(i, -EINTR);
	return NO_REPLY;
}

int locks_test(struct request *request)
{
	int result = holders_test(request->node, request->body, request->out);
	return result < 0 ? result : (int)sizeof(struct fuse_lk_out);
}

int locks_flush(struct request *request)
{
	const struct fuse_flush_in *in = request->body;
	holders_drop_owner(request->node, in->lock_owner);
	changes_read_close(request->node);
	retry_soon();
	return error_of(request->node, in->fh);
}

int locks_release(struct request *request)
{
	uint64_t id = ((const struct fuse_release_in *)request->body)->fh;
	struct handle *handle = handle_of(request->node, id);
	if (handle != NULL)
		mapped_locks_release(handle);
	holders_drop_handle(request->node, id);
	retry_soon();
	if (handle != NULL)
		handle_close(handle);
	request->subject = node_at(request->ticket.volume, request->head->nodeid);
	return 0;
}
