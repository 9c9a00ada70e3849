/* The files that the kernel has open in /mfs. */
#define _GNU_SOURCE
#include "handles.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static int has_locks(const struct connection *connection)
{
	const struct handle *handle = connection->handles;
	while (handle != NULL && !handle->has_locked)
		handle = handle->next_of_connection;
	return handle != NULL;
}

/* The mark keeps the job on this host (jobs/host/files/mfs-obstacles.ts). */
static void update_mark(const char *job)
{
	char path[128];
	int is_needed = 0;
	if (*job == 0)
		return;
	for (size_t i = 0; connection_at(i) != NULL; i++)
		is_needed |= strcmp(connection_at(i)->job, job) == 0 && has_locks(connection_at(i));
	snprintf(path, sizeof path, RUN_DIR "/guests/%s/locks-mfs", job);
	if (is_needed)
		mknod(path, S_IFREG | 0600, 0);
	else
		unlink(path);
}

struct handle *handle_add(struct connection *connection, const struct call *call, struct node *node)
{
	struct handle *handle = malloc(sizeof *handle);
	if (handle == NULL)
		return NULL;
	uint32_t flags = call->request.body.create.flags & ~(uint32_t)(O_CREAT | O_EXCL | O_TRUNC);
	uint64_t id = call->request.handle;
	*handle = (struct handle){ node->handles, connection->handles, node_hold(node), connection, id, flags, 0, 0 };
	return node->handles = connection->handles = handle;
}

void close_on_server(struct connection *connection, uint64_t id)
{
	struct share_call request = { .opcode = FUSE_RELEASE, .handle = id };
	struct call *call = call_new(request, "", NULL, 0);
	if (call != NULL)
		connection_send(connection, call);
}

void handle_close(struct handle *handle)
{
	struct handle **link = &handle->node->handles;
	while (*link != handle)
		link = &(*link)->next_of_node;
	*link = handle->next_of_node;
	for (link = &handle->connection->handles; *link != handle;)
		link = &(*link)->next_of_connection;
	*link = handle->next_of_connection;
	if (handle->connection->state == READY)
		close_on_server(handle->connection, handle->id);
	if (handle->has_locked)
		update_mark(handle->connection->job);
	node_release(handle->node, 1);
	free(handle);
}

void handle_note_lock(struct handle *handle)
{
	if (handle->has_locked)
		return;
	handle->has_locked = 1;
	update_mark(handle->connection->job);
}

int is_locked(const struct node *node)
{
	const struct handle *handle = node->handles;
	while (handle != NULL && !handle->has_locked)
		handle = handle->next_of_node;
	return handle != NULL;
}

/* Locks end with their server, and may have protected any of the caller's open files, so all of those stay stale. */
struct call *handles_reopen(const struct connection *connection)
{
	char path[PATH_MAX];
	struct call *first = NULL;
	int has_lost_locks = 0;
	for (const struct handle *handle = connection->handles; handle != NULL; handle = handle->next_of_connection)
		has_lost_locks |= handle->has_locked && !handle->is_stale;
	for (struct handle *handle = connection->handles; handle != NULL; handle = handle->next_of_connection) {
		const struct node *node = handle->node;
		struct share_call request = { .handle = handle->id, .inode = node->attributes.ino, .is_deliberate = 1 };
		request.opcode = S_ISDIR(node->attributes.mode) ? FUSE_OPENDIR : FUSE_OPEN;
		request.body.create.flags = handle->flags;
		handle->is_stale |= has_lost_locks;
		int may_reopen = !handle->is_stale && node_path(node, NULL, path) == 0;
		struct call *call = may_reopen ? call_new(request, path, NULL, 0) : NULL;
		if (call != NULL) {
			call->next = first;
			first = call;
		}
	}
	return first;
}
