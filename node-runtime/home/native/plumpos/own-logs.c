/* Appends need no common offset, so several jobs and their deputies can write to one log. */
#define _GNU_SOURCE
#include "own-logs.h"

#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "native/clues.h"

/* With a file as stderr, `echo text >/dev/stderr` would erase the log. With a pipe it adds a line. */
static int reopens_output(void)
{
	static const char *const names[] = { "/dev/stdout", "/dev/stderr", "/fd/1", "/fd/2" };
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (clues_mention(names[i]))
			return 1;
	return 0;
}

void own_logs_offer(struct local *local)
{
	struct stat state;
	char path[PATH_MAX];
	if (reopens_output())
		return;
	for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
		int appends = local->kind[fd] == KIND_PIPE && (fcntl(fd, F_GETFL) & O_APPEND) != 0;
		if (appends && fstat(fd, &state) == 0 && local_find_path(fd, &state, path, sizeof path))
			local->kind[fd] = KIND_FILE;
	}
}
