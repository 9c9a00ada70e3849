/* Applies the result of a call to the nodes and handles, and passes it to the kernel. */
#define _GNU_SOURCE
#include "complete.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "handles.h"

static const char *last_name(const char *path)
{
	return strrchr(path, '/') + 1;
}

static int opened(struct connection *connection, const struct call *call, const struct fuse_attr *attributes)
{
	int is_new = call->request.opcode == FUSE_CREATE;
	struct node *node = is_new ? node_enter(call->node, last_name(call->payload), NODE_REMOTE, attributes) : call->node;
	struct handle *handle = node == NULL ? NULL : handle_add(connection, call, node);
	if (handle == NULL) {
		close_on_server(connection, call->request.handle);
		return ENOMEM;
	}
	struct fuse_open_out out = { .fh = (uintptr_t)handle };
	out.open_flags = call->request.opcode == FUSE_OPENDIR ? 0 : FOPEN_DIRECT_IO;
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
	if (opens_file(call->request.opcode))
		return opened(connection, call, &attributes);
	if (call->request.opcode != FUSE_GETATTR && call->request.opcode != FUSE_SETATTR)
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
	switch (call->request.opcode) {
	case FUSE_LOOKUP:
	case FUSE_GETATTR:
	case FUSE_SETATTR:
	case FUSE_OPEN:
	case FUSE_OPENDIR:
	case FUSE_CREATE:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
	case FUSE_LINK:
		return described(connection, call, data, length);
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		node_detach(node_find(call->node, last_name(path)));
		length = 0;
		break;
	case FUSE_RENAME:
	case FUSE_RENAME2:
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
		else if (call->request.opcode == FUSE_LOOKUP)
			error = lookup_failed(call, error);
		/* The file was removed after its lookup. ESTALE makes the kernel look it up again, and create it if need be. */
		else if (call->request.opcode == FUSE_OPEN && error == ENOENT)
			error = ESTALE;
		if (error != 0)
			reply_error(call->unique, error);
	}
	node_release(call->node, 1);
	node_release(call->target, 1);
	free(call);
}
