/* A job's removal is refused. A plain process cannot be stopped, so the owner's job fails. */
#define _GNU_SOURCE
#include "live-locks.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../process-facts.h"
#include "../../process.h"
#include "../../stand-ins.h"
#include "../deputies.h"
#include "../unreached/claims.h"

enum { MAX_LOCK_BYTES = 256 };

/* Returns the owner's PID, or 0 if the file is no such lock. `name` is NULL for the file of `fd` itself. */
static uint32_t owner_of(int fd, const char *name, struct stat *state)
{
	char path[NAME_MAX + 16], text[MAX_LOCK_BYTES + 2], line[80] = "\n", *end;
	if (fstatat(fd, name == NULL ? "" : name, state, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) < 0 ||
	    !S_ISREG(state->st_mode) || state->st_size == 0 || state->st_size > MAX_LOCK_BYTES)
		return 0;
	snprintf(path, sizeof path, "%d%s%s", fd, name == NULL ? "" : "/", name == NULL ? "" : name);
	int file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC | (name == NULL ? 0 : O_NOFOLLOW));
	ssize_t length = read(file, text, MAX_LOCK_BYTES);
	close(file);
	memcpy(text + (length < 0 ? 0 : length), "\n", 2);
	unsigned long pid = strtoul(text, &end, 10);
	gethostname(line + 1, sizeof line - 3);
	memcpy(line + strlen(line), "\n", 2);
	const char *host = *end == '\n' ? strstr(end, line) : NULL;
	if (pid <= 1 || pid > MAX_PID || host == NULL)
		return 0;
	/* Without a start time, the stand-in alone makes the lock hold. */
	const char *start_time = host + strlen(line);
	size_t digits = strspn(start_time, "0123456789");
	return digits > 0 && start_time[digits] == '\n' ? (uint32_t)pid : 0;
}

static int is_in_job(uint32_t job, uint32_t pid)
{
	return pid == deputy_of(job) || stand_ins_include(job, pid);
}

static void check(struct claim *claim)
{
	struct stat state;
	if (claim->owner != 0 && fstat(claim->file, &state) == 0 && state.st_nlink == 0 &&
	    is_in_job(claim->job, claim->owner)) {
		claim_fail(claim, claim->job, "lock");
		claim->owner = 0;
	}
}

/* The job may have several processes that take turns. After a move, another server watches. */
static void stop_watching(uint32_t job, const struct stat *file)
{
	struct stat state;
	LIST_EACH (link, &claims) {
		struct claim *claim = LIST_ITEM(link, struct claim, link);
		if (claim->check == check && claim->job == job && fstat(claim->file, &state) == 0 &&
		    state.st_ino == file->st_ino && state.st_dev == file->st_dev)
			claim->owner = 0;
	}
}

int live_locks_protect(const struct request *request)
{
	uint32_t opcode = request->head->opcode, job = request->head->gid;
	struct process_facts facts;
	struct stat state;
	if ((opcode != FUSE_UNLINK && opcode != FUSE_RENAME && opcode != FUSE_RENAME2) ||
	    (request->flags & FLAG_RENAMING) || job == 0)
		return 0;
	uint32_t owner = owner_of(request->fd, request->name, &state);
	if (owner != 0 && is_in_job(job, owner)) {
		stop_watching(job, &state);
		return 0;
	}
	return owner != 0 && state.st_nlink == 1 && process_facts(owner, &facts) == 0;
}

void live_locks_watch(const struct handle *handle)
{
	struct stat state;
	uint32_t owner = owner_of(handle->fd, NULL, &state);
	struct claim *claim = owner == 0 ? NULL : claim_add(handle->job, handle->node, check);
	if (claim != NULL)
		claim->owner = owner;
}
