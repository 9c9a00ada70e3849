/*
 * Keeps liblockfile from removing a lock that it has never seen. The library unlinks a lock that is released while it
 * examines it. On a host that unlink arrives two round trips later, when the name may be the next owner's lock.
 */
#include "dot-locks.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { MAX_CONTENDERS = 256, MIN_PID_DIGITS = 5 };

/* The tasks that have the library's temporary file. The oldest is first. */
static struct contender {
	uint32_t pid;
	uint64_t directory;
	/* The name that the task has found missing, while it has only looked up names since. */
	char missed[NAME_MAX + 1];
} contenders[MAX_CONTENDERS];
static unsigned contender_count;

static int is_temporary(const char *name)
{
	size_t length = strlen(DOT_LOCK_PREFIX);
	return name != NULL && strncmp(name, DOT_LOCK_PREFIX, length) == 0 &&
	       strspn(name + length, "0123456789") >= MIN_PID_DIGITS;
}

static struct contender *contender_of(const struct request *request)
{
	for (unsigned i = contender_count; i-- > 0;)
		if (contenders[i].pid == request->head->pid)
			return &contenders[i];
	return NULL;
}

static void remove_contender(struct contender *contender)
{
	memmove(contender, contender + 1, (size_t)(&contenders[--contender_count] - contender) * sizeof *contender);
}

static uint64_t directory_of(const struct request *request)
{
	return node_slot(request->ticket.volume, request->head->nodeid);
}

static void add_contender(const struct request *request)
{
	if (contender_count == MAX_CONTENDERS)
		remove_contender(contenders);
	contenders[contender_count++] =
		(struct contender){ .pid = request->head->pid, .directory = directory_of(request) };
}

static void follow(struct contender *contender, const struct request *request, int result)
{
	switch (request->head->opcode) {
	case FUSE_LOOKUP:
		if (result == -ENOENT && contender->directory == directory_of(request))
			snprintf(contender->missed, sizeof contender->missed, "%s", request->name);
		return;
	case FUSE_GETATTR:
	case FUSE_READLINK:
		return;
	default:
		/* After ESTALE the kernel repeats the call. */
		if (result != -ESTALE)
			contender->missed[0] = 0;
	}
}

void dot_locks_note(const struct request *request, int result)
{
	uint32_t opcode = request->head->opcode;
	struct contender *contender = contender_of(request);
	int is_own_file = (opcode == FUSE_CREATE || opcode == FUSE_UNLINK) && is_temporary(request->name);
	if (contender != NULL && is_own_file)
		remove_contender(contender);
	else if (contender != NULL)
		follow(contender, request, result);
	if (is_own_file && opcode == FUSE_CREATE && result >= 0)
		add_contender(request);
}

int dot_locks_protect(const struct request *request)
{
	const struct contender *contender = contender_of(request);
	return contender != NULL && contender->directory == directory_of(request) &&
	       strcmp(contender->missed, request->name) == 0;
}
