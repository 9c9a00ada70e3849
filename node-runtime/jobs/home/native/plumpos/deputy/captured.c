/* Drops what a captured process has left to its deputy, except for the descriptors that the deputy forwards. */
#define _GNU_SOURCE
#include "captured.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/tunnel.h"
#include "../io/extras.h"
#include "services.h"
#include "signals.h"

/* All signals are blocked. The job decides which it ignores, and may change its mind. */
static void stop_ignoring_signals(void)
{
	struct sigaction action;
	for (int number = 1; number < NSIG; number++)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			signal(number, SIG_DFL);
}

static int appending[3 + MAX_EXTRAS], appending_count;

/*
 * A waiting parent shares the offset of the file that the job has reopened, and gets the job's offset at its exit. If the
 * job is lost or we are killed first, the parent must write behind the job's output and not over it.
 */
static void append_meanwhile(int fd)
{
	int flags = fcntl(fd, F_GETFL);
	if ((flags & O_ACCMODE) != O_RDONLY && !(flags & O_APPEND) && appending_count < 3 + MAX_EXTRAS &&
	    fcntl(fd, F_SETFL, flags | O_APPEND) == 0)
		appending[appending_count++] = fd;
}

int captured_is_appending(int fd)
{
	for (int i = 0; i < appending_count; i++)
		if (appending[i] == fd)
			return 1;
	return 0;
}

void captured_stop_appending(void)
{
	while (appending_count > 0) {
		int fd = appending[--appending_count];
		fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_APPEND);
	}
}

int captured_adopt(const char *text, struct job *job, struct local *local)
{
	enum kind kinds[3] = { KIND_NULL, KIND_NULL, KIND_NULL };
	unsigned fd, unused = 3;
	int used, parent;
	char letter;
	if (sscanf(text, "%15s %71s %d%n", job->id, job->token, &parent, &used) != 3)
		return -1;
	signals_watch_parent(parent);
	for (text += used; sscanf(text, " %u:%c%n", &fd, &letter, &used) == 2; text += used) {
		if (letter == 'n') {
			services_name_port(fd);
			continue;
		}
		if (letter == 'f')
			append_meanwhile((int)fd);
		else if (letter == 's' && fd == STDERR_FILENO && captured_is_appending(STDOUT_FILENO))
			appending[appending_count++] = STDERR_FILENO;
		if (fd < 3) {
			kinds[fd] = letter == 't' ? KIND_TTY : letter == 'f' ? KIND_FILE : letter == 's' ? KIND_SAME : KIND_PIPE;
			continue;
		}
		if (fd < unused || (letter != 'c' && extras_add((int)fd, letter == 'f') < 0))
			return -1;
		if (letter == 'c')
			tunnel_adopt((int)fd);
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
	/* The originals of the job's other processes live on as stand-ins, and a zombie would keep a lock alive. */
	sigaction(SIGCHLD, &(struct sigaction){ .sa_handler = SIG_DFL, .sa_flags = SA_NOCLDWAIT }, NULL);
	if (*text != 0 || local_inspect(local, 0, 0) < 0)
		return -1;
	for (int i = 0; i < 3; i++)
		local->kind[i] = kinds[i];
	return 0;
}
