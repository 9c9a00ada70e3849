/* Applies the result of a call to the nodes and handles, and passes it to the kernel. */
#define _GNU_SOURCE
#include "complete.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static const char *last_name(const char *path)
{
	return strrchr(path, '/') + 1;
}

static void close_on_server(struct connection *connection, uint64_t id)
{
	struct request request = { .operation = MFS_CLOSE, .handle = id };
	struct call *call = connection->state == READY ? call_new(request, "", NULL, 0) : NULL;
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
	close_on_server(handle->connection, handle->id);
	node_release(handle->node, 1);
	free(handle);
}

static int opened(struct connection *connection, const struct call *call, const struct fuse_attr *attributes)
{
	int is_new = call->opcode == FUSE_CREATE;
	struct handle *handle = malloc(sizeof *handle);
	struct node *node = call->node;
	if (handle != NULL && is_new)
		node = node_enter(call->node, last_name(call->payload), NODE_REMOTE, attributes);
	if (handle == NULL || node == NULL) {
		free(handle);
		close_on_server(connection, call->request.handle);
		return ENOMEM;
	}
	uint32_t flags = call->request.flags & ~(uint32_t)(O_CREAT | O_EXCL | O_TRUNC);
	uint64_t id = call->request.handle;
	*handle = (struct handle){ node->handles, connection->handles, node_hold(node), connection, id, flags };
	node->handles = connection->handles = handle;
	struct fuse_open_out out = { .fh = (uintptr_t)handle, .open_flags = flags & O_DIRECTORY ? 0 : FOPEN_DIRECT_IO };
	if ((is_new ? reply_entry(call->unique, node, &out) : reply(call->unique, &out, sizeof out)) < 0)
		handle_close(handle);
	return 0;
}

/*
 * When the lookup of a known name fails, the kernel takes the file for deleted, also for the processes that use it. A
 * denial for another user or a short outage must not do that. The operation that follows reports the error instead.
 */
static int lookup_failed(const struct call *call, int error)
{
	struct node *node = node_find(call->node, last_name(call->payload));
	if (error == ENOENT || error == ENOTDIR)
		node_detach(node);
	if (node == NULL || node->is_detached || (node->handles == NULL && !S_ISDIR(node->attributes.mode)))
		return error;
	reply_entry(call->unique, node, NULL);
	return 0;
}

/* Handles the responses that consist of attributes. */
static int described(struct connection *connection, const struct call *call, const void *data, size_t length)
{
	struct fuse_attr attributes;
	if (length != sizeof attributes)
		return EIO;
	memcpy(&attributes, data, sizeof attributes);
	attributes.flags = 0;
	if (!S_ISREG(attributes.mode) && !S_ISDIR(attributes.mode) && !S_ISLNK(attributes.mode))
		return EIO;
	if (call->request.operation == MFS_OPEN)
		return opened(connection, call, &attributes);
	if (call->opcode != FUSE_GETATTR && call->opcode != FUSE_SETATTR)
		reply_entry(call->unique, node_enter(call->node, last_name(call->payload), NODE_REMOTE, &attributes), NULL);
	else if ((attributes.mode ^ call->node->attributes.mode) & S_IFMT)
		return ESTALE;
	else
		reply_attributes(call->unique, &attributes);
	return 0;
}

static int succeeded(struct connection *connection, const struct call *call, const void *data, size_t length)
{
	const char *path = call->payload;
	switch (call->request.operation) {
	case MFS_STAT:
	case MFS_SETATTR:
	case MFS_OPEN:
	case MFS_MKDIR:
	case MFS_SYMLINK:
	case MFS_LINK:
		return described(connection, call, data, length);
	case MFS_UNLINK:
		node_detach(node_find(call->node, last_name(path)));
		length = 0;
		break;
	case MFS_RENAME:
		node_move(node_find(call->node, last_name(path)), call->target, last_name(path + strlen(path) + 1));
		length = 0;
		break;
	}
	/* The kernel checks the length, and fails the request with EIO if it is wrong. */
	reply(call->unique, data, length);
	return 0;
}

void complete(struct connection *connection, struct call *call, int error, const void *data, size_t length)
{
	if (call->unique != 0) {
		if (error == 0)
			error = succeeded(connection, call, data, length);
		else if (call->opcode == FUSE_LOOKUP)
			error = lookup_failed(call, error);
		/* The file was removed after its lookup. ESTALE makes the kernel look it up again, and create it if need be. */
		else if (call->opcode == FUSE_OPEN && error == ENOENT)
			error = ESTALE;
		if (error != 0)
			reply_error(call->unique, error);
	}
	node_release(call->node, 1);
	node_release(call->target, 1);
	free(call);
}
