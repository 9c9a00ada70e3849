/* Chooses the connection for a request of the kernel, and finds its paths. */
#define _GNU_SOURCE
#include "forward.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "complete.h"
#include "handles.h"
#include "members.h"
#include "native/watched-open.h"

enum { NO_REPLACE = 1 }; /* RENAME_NOREPLACE */
enum { NO_HANDLE = 0 };

/* A call to send to the server. Its path is that of `name` in the request's node, or of the node itself. */
struct plan {
	struct share_call request;
	struct handle *handle;
	/* The file was opened for a guard, and can only be closed. */
	int lacks_handle;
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

/* Returns 0 for a request that /mfs lacks. */
static int make_plan(const struct kernel_request *request, struct plan *plan)
{
	const char *body = request->body;
	size_t length = request->head->len - sizeof *request->head;
	uint32_t opcode = plan->request.opcode = request->head->opcode;
	memcpy(&plan->request.body, body, length < sizeof plan->request.body ? length : sizeof plan->request.body);
	const struct fuse_getattr_in *get = request->body;
	const struct fuse_setattr_in *set = request->body;
	switch (opcode) {
	case FUSE_SYMLINK:
		plan->data = after(body);
		plan->length = strlen(after(body));
		/* fall through */
	case FUSE_LOOKUP:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		plan->name = body;
		return 1;
	case FUSE_CREATE:
	case FUSE_MKDIR:
		plan->name = body + (opcode == FUSE_CREATE ? sizeof(struct fuse_create_in) : sizeof(struct fuse_mkdir_in));
		return 1;
	case FUSE_LINK:
		plan->name = body + sizeof(struct fuse_link_in);
		plan->other = node_at(plan->request.body.link.oldnodeid);
		return 1;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		plan->name = body + (opcode == FUSE_RENAME ? sizeof(struct fuse_rename_in) : sizeof(struct fuse_rename2_in));
		plan->other = node_at(plan->request.body.rename.newdir);
		plan->other_name = after(plan->name);
		return 1;
	case FUSE_GETATTR:
		plan->handle = get->getattr_flags & FUSE_GETATTR_FH ? handle_at(get->fh) : NULL;
		return 1;
	case FUSE_SETATTR:
		plan->handle = set->valid & FATTR_FH ? handle_at(set->fh) : NULL;
		return 1;
	case FUSE_WRITE:
		plan->data = body + sizeof(struct fuse_write_in);
		plan->length = plan->request.body.write.size;
		/* fall through */
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
	case FUSE_FLUSH:
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		plan->handle = handle_at(plan->request.body.fh);
		plan->lacks_handle = plan->handle == NULL;
		return 1;
	default:
		return opcode == FUSE_ACCESS || opcode == FUSE_READLINK || opcode == FUSE_STATFS || opens_file(opcode);
	}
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
	if (request->head->opcode == FUSE_OPEN && (plan->request.body.create.flags & (O_WRONLY | O_RDWR | O_TRUNC)))
		return intent_of(request) == INTENT_OPEN;
	return request->head->opcode == FUSE_READLINK && intent_of(request) == INTENT_READLINK;
}

static int submit(const struct kernel_request *request, struct plan *plan, struct connection *connection)
{
	char path[PATH_MAX] = "", second[PATH_MAX];
	const struct node *node = request->node;
	/* A file may have lost its name since its lookup. The server then finds it by its number. */
	int is_file = plan->name == NULL && !S_ISDIR(node->attributes.mode);
	plan->request.inode = is_file ? node->attributes.ino : 0;
	int error = plan->handle != NULL ? 0 : is_file ? node_path(node->parent, node->name, path) : node_path(node, plan->name, path);
	if (error == 0 && plan->other != NULL)
		error = node_path(plan->other, plan->other_name, second);
	if (error != 0)
		return error;
	if (plan->other != NULL) {
		plan->data = second;
		plan->length = strlen(second);
	}
	if (plan->handle != NULL || opens_file(plan->request.opcode))
		plan->request.handle = plan->handle != NULL ? plan->handle->id : ++last_handle;
	plan->request.is_deliberate = (uint32_t)is_deliberate(request, plan);
	struct call *call = call_new(plan->request, path, plan->data, plan->length);
	if (call == NULL)
		return ENOMEM;
	call->unique = request->head->unique;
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
		uint64_t handle = ((const struct fuse_release_in *)request->body)->fh;
		if (handle != NO_HANDLE)
			handle_close(handle_at(handle));
		reply(request->head->unique, NULL, 0);
		return 0;
	}
	if (opcode == FUSE_OPEN && is_watched_open(((const struct fuse_open_in *)request->body)->flags)) {
		struct fuse_open_out out = { .fh = NO_HANDLE, .open_flags = FOPEN_DIRECT_IO | FOPEN_KEEP_CACHE | FOPEN_NOFLUSH };
		reply(request->head->unique, &out, sizeof out);
		return 0;
	}
	/* `ls -l /mfs` contacts nobody. */
	if (opcode == FUSE_GETATTR && node->kind == NODE_MEMBER) {
		reply_attributes(request->head->unique, &node->attributes);
		return 0;
	}
	/* Closing any descriptor of a file releases the process's fcntl locks on it. */
	if (opcode == FUSE_FLUSH && !is_locked(node)) {
		reply(request->head->unique, NULL, 0);
		return 0;
	}
	if (!make_plan(request, &plan))
		return ENOSYS;
	if (plan.lacks_handle)
		return EBADF;
	if ((opcode == FUSE_SETLK || opcode == FUSE_SETLKW) && plan.request.body.lock.lk.type != F_UNLCK)
		handle_note_lock(plan.handle);
	if (plan.other != NULL && node_above(plan.other, NODE_MEMBER) != node_above(node, NODE_MEMBER))
		return EXDEV;
	if (opcode == FUSE_RENAME2 && (plan.request.body.rename.flags & ~(uint32_t)NO_REPLACE))
		return EINVAL;
	struct connection *connection = plan.handle == NULL ? NULL : plan.handle->connection;
	int error = connection == NULL ? connect_caller(request, &connection) : 0;
	if (error == 0 && plan.handle == NULL && (opcode == FUSE_GETATTR || opcode == FUSE_SETATTR))
		plan.handle = own_handle(node, connection);
	return error != 0 ? error : submit(request, &plan, connection);
}
