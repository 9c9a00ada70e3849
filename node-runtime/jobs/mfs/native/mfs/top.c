/* Serves the top directory from the list of members. Nothing here contacts a member. */
#define _GNU_SOURCE
#include "top.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "caller.h"
#include "links.h"

#define SELECT "select"

enum { MAX_NAME = 256, LISTING_SIZE = 4096 };

static int is_link_name(const char *name)
{
	size_t i = 0;
	while (LINK_NAMES[i] != NULL && strcmp(LINK_NAMES[i], name) != 0)
		i++;
	return LINK_NAMES[i] != NULL;
}

static uint64_t inode_of(const char *name)
{
	return hash_text(0, name) & INT64_MAX;
}

static int enter(const struct kernel_request *request, enum node_kind kind, uint32_t mode)
{
	struct fuse_attr attributes = { .ino = inode_of(request->body), .mode = mode, .nlink = 1 };
	reply_entry(request->head->unique, node_enter(request->node, request->body, kind, &attributes), NULL);
	return 0;
}

static int look_up(const struct kernel_request *request)
{
	const char *name = request->body;
	struct job job;
	if (parse_job(name, &job))
		return request->node->parent == NULL && request->head->uid == 0 ? enter(request, NODE_TOP, S_IFDIR | 0555)
		                                                                : ENOENT;
	if (strcmp(name, SELECT) == 0)
		return enter(request, NODE_SELECT, S_IFREG | 0666);
	if (member_named(name) != NULL)
		return enter(request, NODE_MEMBER, S_IFDIR | 0555);
	return is_link_name(name) || member_called(name) != NULL ? enter(request, NODE_LINK, S_IFLNK | 0777) : ENOENT;
}

/* Returns the name at this position of the directory, which is empty for a gap, or NULL after the end. */
static const char *entry_at(uint64_t position, unsigned *type)
{
	static const char *const fixed[] = { ".", "..", SELECT };
	*type = position < 2 ? DT_DIR : DT_REG;
	if (position < 3)
		return fixed[position];
	position -= 3;
	*type = DT_LNK;
	for (size_t i = 0; LINK_NAMES[i] != NULL; i++)
		if (position-- == 0)
			return LINK_NAMES[i];
	const struct member *member = member_at(position);
	*type = DT_DIR;
	return member == NULL ? NULL : member->is_alive ? member->name : "";
}

/* The directory looks empty to nobody, as whom GNU updatedb searches, because its list of types lacks ours. */
static int list(const struct kernel_request *request)
{
	const struct fuse_read_in *in = request->body;
	char output[LISTING_SIZE];
	size_t used = 0, capacity = in->size < sizeof output ? in->size : sizeof output;
	unsigned type;
	const char *name;
	for (uint64_t at = in->offset; request->head->uid != NOBODY && (name = entry_at(at, &type)) != NULL; at++) {
		if (*name == 0)
			continue;
		size_t size = put_dirent(output + used, capacity - used, name,
		                         (struct fuse_dirent){ .ino = inode_of(name), .off = at + 1, .type = type });
		if (size == 0)
			break;
		used += size;
	}
	reply(request->head->unique, output, used);
	return 0;
}

static int read_link(const struct kernel_request *request)
{
	const struct member *member = link_target(request, request->node->name);
	if (member == NULL)
		return ENOENT;
	reply(request->head->unique, member->name, strlen(member->name));
	return 0;
}

static int read_selection(const struct kernel_request *request)
{
	const struct fuse_read_in *in = request->body;
	const struct member *member = link_target(request, "selected");
	char line[MAX_NAME];
	snprintf(line, sizeof line, "%s\n", member == NULL ? "" : member->name);
	const char *rest = line + strnlen(line, in->offset);
	reply(request->head->unique, rest, strnlen(rest, in->size));
	return 0;
}

static int write_selection(const struct kernel_request *request)
{
	const struct fuse_write_in *in = request->body;
	char name[MAX_NAME];
	snprintf(name, sizeof name, "%.*s", (int)in->size, (const char *)(in + 1));
	name[strcspn(name, "\r\n")] = 0;
	const struct member *member = link_target(request, name);
	/* Some programs write the newline separately. */
	int error = *name == 0 ? 0 : member == NULL ? EINVAL : select_member(request, member);
	if (error == 0)
		reply(request->head->unique, &(struct fuse_write_out){ .size = in->size }, sizeof(struct fuse_write_out));
	return error;
}

static int send(const struct kernel_request *request, const void *data, size_t length)
{
	reply(request->head->unique, data, length);
	return 0;
}

int top_answer(const struct kernel_request *request)
{
	uint32_t opcode = request->head->opcode;
	const struct fuse_access_in *access = request->body;
	int is_select = request->node->kind == NODE_SELECT;
	if (opcode == FUSE_RELEASE || opcode == FUSE_RELEASEDIR || opcode == FUSE_FSYNC || opcode == FUSE_FSYNCDIR ||
	    opcode == FUSE_FLUSH)
		return send(request, NULL, 0);
	/* Without blocks, df leaves the file system out. */
	if (opcode == FUSE_STATFS)
		return send(request, &(struct fuse_kstatfs){ .bsize = 4096, .namelen = NAME_MAX }, sizeof(struct fuse_kstatfs));
	if (opcode == FUSE_GETATTR || (opcode == FUSE_SETATTR && is_select)) {
		reply_attributes(request->head->unique, &request->node->attributes);
		return 0;
	}
	if (!may_use(request))
		return EACCES;
	members_refresh();
	switch (opcode) {
	case FUSE_LOOKUP:
		return look_up(request);
	case FUSE_READDIR:
		return list(request);
	case FUSE_READLINK:
		return read_link(request);
	case FUSE_READ:
		return read_selection(request);
	case FUSE_WRITE:
		return write_selection(request);
	case FUSE_OPEN:
		return send(request, &(struct fuse_open_out){ .open_flags = FOPEN_DIRECT_IO }, sizeof(struct fuse_open_out));
	case FUSE_OPENDIR:
		return send(request, &(struct fuse_open_out){ 0 }, sizeof(struct fuse_open_out));
	case FUSE_ACCESS:
		return !is_select && (access->mask & W_OK) ? EROFS : send(request, NULL, 0);
	case FUSE_SETATTR:
	case FUSE_CREATE:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
	case FUSE_LINK:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
	case FUSE_RENAME:
	case FUSE_RENAME2:
		return EROFS;
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		return ENOLCK;
	default:
		return ENOSYS;
	}
}
