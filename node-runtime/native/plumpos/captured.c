/* Drops what a captured process has left to its deputy, except for the descriptors that the deputy forwards. */
#define _GNU_SOURCE
#include "captured.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "extras.h"

/* All signals are blocked. The job decides which it ignores, and may change its mind. */
static void stop_ignoring_signals(void)
{
	struct sigaction action;
	for (int number = 1; number < NSIG; number++)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			signal(number, SIG_DFL);
}

int captured_adopt(const char *text, struct job *job, struct local *local)
{
	enum kind kinds[3] = { KIND_NULL, KIND_NULL, KIND_NULL };
	unsigned fd, unused = 3;
	int used;
	char letter;
	if (sscanf(text, "%15s %71s%n", job->id, job->token, &used) != 2)
		return -1;
	for (text += used; sscanf(text, " %u:%c%n", &fd, &letter, &used) == 2; text += used) {
		if (fd < 3) {
			kinds[fd] = letter == 't' ? KIND_TTY : letter == 'f' ? KIND_FILE : letter == 's' ? KIND_SAME : KIND_PIPE;
			continue;
		}
		if (fd < unused || extras_add((int)fd) < 0)
			return -1;
		syscall(SYS_close_range, unused, fd - 1, 0);
		unused = fd + 1;
	}
	syscall(SYS_close_range, unused, ~0U, 0);
	for (int i = 0; i < 3; i++) {
		if (kinds[i] != KIND_NULL)
			continue;
		close(i);
		open("/dev/null", O_RDWR); /* gets the lowest free number */
	}
	stop_ignoring_signals();
	if (*text != 0 || local_inspect(local, 0, 0) < 0)
		return -1;
	for (int i = 0; i < 3; i++)
		local->kind[i] = kinds[i];
	return 0;
}
