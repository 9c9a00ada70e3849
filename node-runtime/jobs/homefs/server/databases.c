/* Recognises the databases whose users share mapped memory, and reports who waits for one. */
#define _GNU_SOURCE
#include "databases.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../extents.h"
#include "../process.h"
#include "job-records.h"
#include "native/clock.h"
#include "native/io.h"
#include "notes.h"

enum { NOTICE_MS = 3000, HOPELESS_MS = 60000 };
/* SQLite locks these bytes of a database, and those from FIRST_INDEX_LOCK to SQLITE_BYTE of its shared memory. */
enum { FIRST_DATA_LOCK = 0x40000000, DATA_LOCKS = 512, FIRST_INDEX_LOCK = 120 };

/* Returns the length of the name without the suffix, or -1 if it has another one. */
static int stem_length(const struct name *name, const char *suffix)
{
	int length = name == NULL ? -1 : (int)strlen(name->text) - (int)strlen(suffix);
	return length >= 0 && strcmp(name->text + length, suffix) == 0 ? length : -1;
}

/* Other programs have a NAME-lock too, so the file NAME must begin as LMDB's data does. */
static int is_beside_lmdb_data(const struct name *name)
{
	static const uint32_t magic = 0xbeefc0de;
	char text[NAME_MAX + 1], start[32] = "";
	struct file_state state;
	int length = stem_length(name, "-lock");
	if (length <= 0 || node_fd(name->parent) < 0)
		return 0;
	snprintf(text, sizeof text, "%.*s", length, name->text);
	int path = openat(name->parent->fd, text, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int is_file = path >= 0 && file_state_at(path, "", &state) == 0 && S_ISREG(state.identity.type);
	int fd = is_file ? open(FD_PATH(path), O_RDONLY | O_LARGEFILE | O_CLOEXEC) : -1;
	extents_read(fd, start, sizeof start, 0);
	close(fd);
	close(path);
	return memmem(start, sizeof start, &magic, sizeof magic) != NULL;
}

int databases_include(struct node *node, const struct fuse_lk_in *in)
{
	const struct name *name = node_name(node);
	if (in->lk.start == SQLITE_BYTE)
		return stem_length(name, "-shm") >= 0;
	return in->lk.start == LMDB_BYTE && (stem_length(name, "lock.mdb") == 0 || is_beside_lmdb_data(name));
}

int databases_is_lock_of_sqlite(const struct node *node, const struct fuse_lk_in *in)
{
	if (in->lk.start >= FIRST_DATA_LOCK)
		return in->lk.end < FIRST_DATA_LOCK + DATA_LOCKS;
	return in->lk.start >= FIRST_INDEX_LOCK && in->lk.end <= SQLITE_BYTE &&
	       stem_length(node_name(node), "-shm") >= 0;
}

static char *text_of(pid_t pid, const char *file, char *text, size_t capacity)
{
	char path[48];
	snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, file);
	return read_text(path, text, capacity);
}

/* Returns 0 if a job has the database. Another server's lock has no PID. */
static pid_t plain_holder_of(struct node *node)
{
	char groups[1024];
	struct flock lock = { .l_type = F_WRLCK, .l_start = LMDB_BYTE, .l_len = 1 };
	int fd = reopen_node(node, O_RDONLY);
	int is_process = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK && lock.l_pid > 0;
	close(fd);
	return is_process && strstr(text_of(lock.l_pid, "cgroup", groups, sizeof groups), "/plumpos-jobs/") == NULL
	               ? lock.l_pid
	               : 0;
}

int databases_note_wait(struct node *node, struct database_wait *wait, int has_other_database)
{
	char path[PATH_MAX], name[32], text[PATH_MAX + 64];
	/* LMDB answers the failure with a second request. */
	if (wait->since == 0 && notes_include(wait->job, "database"))
		return 1;
	if (wait->since == 0)
		wait->since = wait->hopeless_since = monotonic_ms();
	if (time_until(wait->since + NOTICE_MS) > 0)
		return 0;
	job_records_path(node->volume, node->fd, path, sizeof path);
	if (!wait->is_noted)
		note_add(wait->job, "waits", path);
	pid_t holder = plain_holder_of(node);
	wait->is_noted = 1;
	if (holder == 0 && !has_other_database)
		wait->hopeless_since = monotonic_ms();
	if (time_until(wait->hopeless_since + HOPELESS_MS) > 0)
		return 0;
	text_of(holder, "comm", name, sizeof name);
	if (holder == 0)
		snprintf(text, sizeof text, "a job that may be waiting for this one\n%s", path);
	else
		snprintf(text, sizeof text, "%.*s (PID %d)\n%s", (int)strcspn(name, "\n"), name, (int)holder, path);
	note_failure(wait->job, "database", text);
	return 1;
}

void databases_end_wait(const struct database_wait *wait)
{
	if (wait->is_noted)
		notes_remove(wait->job, "waits");
}
