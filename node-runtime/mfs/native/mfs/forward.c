/* Chooses the connection for a request of the kernel, and translates the request. */
#define _GNU_SOURCE
#include "forward.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "complete.h"
#include "connection.h"
#include "members.h"

enum { NO_REPLACE = 1 }; /* RENAME_NOREPLACE */

/* A translated request. Its path is that of `name` in the request's node, or of the node itself. */
struct plan {
	struct request request;
	struct handle *handle;
	const char *name;
	const void *data;
	size_t length;
	/* The second path of a link or a rename. */
	struct node *other;
	const char *other_name;
};

static uint64_t last_handle;

static struct handle *handle_at(uint64_t fh)
{
	return (struct handle *)(uintptr_t)fh;
}

static const char *after(const char *name)
{
	return name + strlen(name) + 1;
}

static void plan_rename(struct plan *plan, uint64_t directory, uint32_t flags, const void *names)
{
	*plan = (struct plan){ { .operation = MFS_RENAME, .flags = flags }, .name = names };
	plan->other = node_at(directory);
	plan->other_name = after(names);
}

/* Plans the requests that name an entry of a directory. Returns 0 for any other. */
static int plan_by_name(uint32_t opcode, const void *body, struct plan *plan)
{
	const struct fuse_create_in *create = body;
	const struct fuse_mkdir_in *directory = body;
	const struct fuse_link_in *link = body;
	const struct fuse_rename_in *rename = body;
	const struct fuse_rename2_in *rename2 = body;
	if (opcode == FUSE_LOOKUP)
		*plan = (struct plan){ { .operation = MFS_STAT }, .name = body };
	else if (opcode == FUSE_CREATE)
		*plan = (struct plan){ { .operation = MFS_OPEN, .flags = create->flags | O_CREAT, .mode = create->mode },
			               .name = (const char *)(create + 1) };
	else if (opcode == FUSE_MKDIR)
		*plan = (struct plan){ { .operation = MFS_MKDIR, .mode = directory->mode },
			               .name = (const char *)(directory + 1) };
	else if (opcode == FUSE_SYMLINK)
		*plan = (struct plan){ { .operation = MFS_SYMLINK }, .name = body, .data = after(body),
			               .length = strlen(after(body)) };
	else if (opcode == FUSE_LINK)
		*plan = (struct plan){ { .operation = MFS_LINK }, .name = (const char *)(link + 1),
			               .other = node_at(link->oldnodeid) };
	else if (opcode == FUSE_UNLINK || opcode == FUSE_RMDIR)
		*plan = (struct plan){ { .operation = MFS_UNLINK, .flags = opcode == FUSE_RMDIR ? AT_REMOVEDIR : 0 },
			               .name = body };
	else if (opcode == FUSE_RENAME)
		plan_rename(plan, rename->newdir, 0, rename + 1);
	else if (opcode == FUSE_RENAME2)
		plan_rename(plan, rename2->newdir, rename2->flags, rename2 + 1);
	return plan->request.operation != 0;
}

/* Plans the requests for the node itself. Returns 0 for those that /mfs lacks. */
static int plan_by_node(uint32_t opcode, const void *body, const struct node *node, struct plan *plan)
{
	const struct fuse_getattr_in *get = body;
	const struct fuse_setattr_in *set = body;
	const struct fuse_read_in *read = body;
	const struct fuse_write_in *write = body;
	const struct fuse_open_in *open = body;
	const struct fuse_access_in *access = body;
	const struct fuse_fsync_in *sync = body;
	if (opcode == FUSE_GETATTR)
		*plan = (struct plan){ { .operation = MFS_STAT },
			               .handle = get->getattr_flags & FUSE_GETATTR_FH ? handle_at(get->fh) : NULL };
	else if (opcode == FUSE_SETATTR)
		*plan = (struct plan){ { .operation = MFS_SETATTR }, .data = set, .length = sizeof *set,
			               .handle = set->valid & FATTR_FH ? handle_at(set->fh) : NULL };
	else if (opcode == FUSE_ACCESS)
		plan->request = (struct request){ .operation = MFS_ACCESS, .mode = access->mask };
	else if (opcode == FUSE_READLINK || opcode == FUSE_STATFS)
		plan->request.operation = opcode == FUSE_READLINK ? MFS_READLINK : MFS_STATFS;
	else if (opcode == FUSE_OPEN)
		plan->request = (struct request){ .operation = MFS_OPEN, .offset = node->attributes.ino,
			                          .flags = open->flags & ~(uint32_t)O_CREAT };
	else if (opcode == FUSE_OPENDIR)
		plan->request = (struct request){ .operation = MFS_OPEN, .flags = O_DIRECTORY };
	else if (opcode == FUSE_READ || opcode == FUSE_READDIR)
		*plan = (struct plan){ { .operation = opcode == FUSE_READ ? MFS_READ : MFS_LIST, .offset = read->offset,
			                 .size = read->size }, .handle = handle_at(read->fh) };
	else if (opcode == FUSE_WRITE)
		*plan = (struct plan){ { .operation = MFS_WRITE, .offset = write->offset, .flags = write->flags },
			               .handle = handle_at(write->fh), .data = write + 1, .length = write->size };
	else if (opcode == FUSE_FSYNC || opcode == FUSE_FSYNCDIR)
		*plan = (struct plan){ { .operation = MFS_SYNC }, .handle = handle_at(sync->fh) };
	return plan->request.operation != 0;
}

static int connect_caller(const struct kernel_request *request, struct connection **connection)
{
	char hello[MAX_HELLO];
	if (!may_use(request))
		return EACCES;
	members_refresh();
	const struct member *member = member_named(node_above(request->node, NODE_MEMBER)->name);
	if (member == NULL)
		return EHOSTDOWN;
	caller_hello(request, member == member_at(0), hello);
	*connection = connection_for(hello, member->address);
	return *connection == NULL ? ENFILE : 0;
}

/* The kernel names no handle for fstat, fchmod and the like, although the file may have lost its name. */
static struct handle *own_handle(const struct node *node, const struct connection *connection)
{
	struct handle *handle = node->handles;
	while (handle != NULL && handle->connection != connection)
		handle = handle->next_of_node;
	return handle;
}

static int is_deliberate(const struct kernel_request *request, const struct plan *plan)
{
	if (request->head->opcode == FUSE_OPEN && (plan->request.flags & (O_WRONLY | O_RDWR | O_TRUNC)))
		return intent_of(request) == INTENT_OPEN;
	return request->head->opcode == FUSE_READLINK && intent_of(request) == INTENT_READLINK;
}

static int submit(const struct kernel_request *request, struct plan *plan, struct connection *connection)
{
	char path[PATH_MAX] = "", second[PATH_MAX];
	int error = plan->handle != NULL ? 0 : node_path(request->node, plan->name, path);
	if (error == 0 && plan->other != NULL)
		error = node_path(plan->other, plan->other_name, second);
	if (error != 0)
		return error;
	if (plan->other != NULL) {
		plan->data = second;
		plan->length = strlen(second) + 1;
	}
	if (plan->handle != NULL || plan->request.operation == MFS_OPEN)
		plan->request.handle = plan->handle != NULL ? plan->handle->id : ++last_handle;
	plan->request.is_deliberate = (uint32_t)is_deliberate(request, plan);
	struct call *call = call_new(plan->request, path, plan->data, plan->length);
	if (call == NULL)
		return ENOMEM;
	call->unique = request->head->unique;
	call->opcode = request->head->opcode;
	call->node = node_hold(request->node);
	call->target = node_hold(plan->other);
	connection_send(connection, call);
	return 0;
}

int forward(const struct kernel_request *request)
{
	struct plan plan = { 0 };
	struct node *node = request->node;
	uint32_t opcode = request->head->opcode;
	if (opcode == FUSE_RELEASE || opcode == FUSE_RELEASEDIR) {
		handle_close(handle_at(((const struct fuse_release_in *)request->body)->fh));
		reply(request->head->unique, NULL, 0);
		return 0;
	}
	/* `ls -l /mfs` contacts nobody. */
	if (opcode == FUSE_GETATTR && node->kind == NODE_MEMBER) {
		reply_attributes(request->head->unique, &node->attributes);
		return 0;
	}
	if (!plan_by_name(opcode, request->body, &plan) && !plan_by_node(opcode, request->body, node, &plan))
		return ENOSYS;
	if (plan.other != NULL && node_above(plan.other, NODE_MEMBER) != node_above(node, NODE_MEMBER))
		return EXDEV;
	if (plan.request.operation == MFS_RENAME && (plan.request.flags & ~(uint32_t)NO_REPLACE))
		return EINVAL;
	struct connection *connection = plan.handle == NULL ? NULL : plan.handle->connection;
	int error = connection == NULL ? connect_caller(request, &connection) : 0;
	if (error == 0 && plan.handle == NULL && (opcode == FUSE_GETATTR || opcode == FUSE_SETATTR))
		plan.handle = own_handle(node, connection);
	return error != 0 ? error : submit(request, &plan, connection);
}
