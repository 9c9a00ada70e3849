/*
 * Keeps a running program as it is when its file is overwritten at home. Only an exec makes a kernel refuse the write,
 * so the server cannot prevent it. The host keeps the old pages instead, and its next lookup gets a new node.
 */
#define _GNU_SOURCE
#include "programs.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../../extents.h"
#include "../../process.h"
#include "host-cache.h"
#include "invalidations.h"
#include "lifetimes.h"
#include "watches.h"

struct program {
	struct fuse_attr attributes;
	/* It is 0 for a file that is too large. */
	uint64_t hash;
	int is_retired;
};

/* Hashing a larger program would delay its start and the other requests. */
enum { MAX_HASHED_BYTES = 16 << 20 };

static uint64_t hash_of(int fd, uint64_t size)
{
	static char data[64 * 1024];
	uint64_t hashes[2] = { 0 };
	for (uint64_t at = 0; at < size; at += sizeof data) {
		int length = size > MAX_HASHED_BYTES ? -1 : extents_read(fd, data, sizeof data, at);
		if (length <= 0)
			return 0;
		hashes[1] = extents_hash(data, (size_t)length);
		hashes[0] = extents_hash(hashes, sizeof hashes);
	}
	return hashes[0];
}

/* Returns whether only the file's times have changed, and takes those over then. */
static int is_only_touched(struct node *node)
{
	struct program *program = node->program;
	struct file_state state;
	int fd = program->hash == 0 ? -1 : reopen_node(node, O_RDONLY);
	int is_same = fd >= 0 && file_state_at(fd, "", &state) == 0 &&
	              state.attributes.size == program->attributes.size &&
	              hash_of(fd, state.attributes.size) == program->hash;
	close(fd);
	if (is_same)
		program->attributes = state.attributes;
	return is_same;
}

/* CRIU restores a program without an exec, so the file itself has to tell. */
void programs_note(struct node *node, int fd)
{
	struct file_state state;
	char magic[4];
	if (!host_caches || node->program != NULL || node->opened[O_WRONLY] + node->opened[O_RDWR] > 0)
		return;
	if (file_state_at(fd, "", &state) < 0 || !(state.attributes.mode & 0111) ||
	    pread(fd, magic, sizeof magic, 0) != sizeof magic || memcmp(magic, "\177ELF", sizeof magic) != 0)
		return;
	node->program = allocate(sizeof *node->program);
	node->program->attributes = state.attributes;
	node->program->hash = hash_of(fd, state.attributes.size);
}

int programs_is_retired(const struct node *node)
{
	return node->program != NULL && node->program->is_retired;
}

void programs_forget(struct node *node)
{
	if (programs_is_retired(node))
		return;
	free(node->program);
	node->program = NULL;
}

void programs_touch(struct node *node)
{
	struct file_state state;
	if (node->program == NULL || node->program->is_retired || node_state(node, &state) < 0)
		return;
	node->program->attributes.mtime = state.attributes.mtime;
	node->program->attributes.mtimensec = state.attributes.mtimensec;
}

/* The client opens system files by itself, so the server must assume that they are in use. */
void programs_overwrite(struct node *node)
{
	if (node->program == NULL || node->program->is_retired)
		return;
	if (node->opened[O_RDONLY] == 0 && !node->cache->is_system)
		return programs_forget(node);
	if (is_only_touched(node))
		return;
	node->program->is_retired = 1;
	node_detach(node);
	watches_remove(node);
	for (const struct name *name; (name = node_name(node)) != NULL;)
		invalidate_name(name->parent, name->text);
}

int programs_check(struct node *node, struct fuse_attr *attributes)
{
	const struct fuse_attr *old = node->program == NULL ? attributes : &node->program->attributes;
	if (old->size != attributes->size || old->mtime != attributes->mtime || old->mtimensec != attributes->mtimensec)
		programs_overwrite(node);
	if (programs_is_retired(node))
		*attributes = node->program->attributes;
	return programs_is_retired(node);
}
