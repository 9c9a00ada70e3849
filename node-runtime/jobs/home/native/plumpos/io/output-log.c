/* The log is the deputy's own, beside that of the file servers. */
#define _GNU_SOURCE
#include "output-log.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "native/undo/undo-log.h"

static char link_name[UNDO_NAME_BYTES];
static struct undo_log *current;

void output_log_open(const char *job)
{
	snprintf(link_name, sizeof link_name, "%s.out", job);
}

/* The user's first file server creates the directory. */
static struct undo_log *find_log(void)
{
	static int directory = -1;
	char path[sizeof UNDO_DIR + 16];
	snprintf(path, sizeof path, UNDO_DIR "/%u", getuid());
	if (directory < 0)
		directory = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	return undo_file_find(directory, link_name);
}

void output_log_before_write(int fd, uint64_t position, uint64_t length)
{
	char link[32], path[PATH_MAX] = "";
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	if ((current = find_log()) == NULL || readlink(link, path, sizeof path - 1) < 0)
		return;
	uint64_t start = fcntl(fd, F_GETFL) & O_APPEND ? UINT64_MAX - length : (uint64_t)lseek(fd, 0, SEEK_CUR);
	current->is_output = 1;
	undo_before_change(current, fd, path, (struct undo_range){ start, start + length }, position + 1);
}

void output_log_after_write(int fd)
{
	if (current != NULL)
		undo_after_change(current, fd);
	current = NULL;
}

void output_log_close(int has_succeeded)
{
	struct undo_log *log = find_log();
	if (log != NULL && has_succeeded)
		undo_forbid(log, UNDO_FINISHED, "");
	if (log != NULL)
		undo_file_settle(log);
}
