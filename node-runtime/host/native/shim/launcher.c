/* The process of a session that launches its jobs and remains the parent of their pid 1. */
#define _GNU_SOURCE
#include "launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/unix.h"
#include "launch.h"
#include "program.h"
#include "with-spec.h"

enum { FD_LISTENER = 3 };

static void launch_for(int connection)
{
	signal(SIGCHLD, SIG_DFL);
	for (int i = 0; i < 3; i++)
		if (dup2(connection, i) < 0)
			_exit(1);
	exit(files_as_root() < 0 ? 1 : with_spec(launch, NULL, STDERR_FILENO));
}

/* Keeps only the listener, because the session's descriptors would keep its mounts and its output open. */
static int leave_session(int machine, int listener)
{
	if (setns(machine, CLONE_NEWNS) < 0 || dup2(listener, FD_LISTENER) < 0)
		return -1;
	int null = open("/dev/null", O_RDWR);
	for (int i = 0; i < 3; i++)
		if (dup2(null, i) < 0)
			return -1;
	return (int)syscall(SYS_close_range, FD_LISTENER + 1, ~0U, 0);
}

static void run_launcher(const struct spec *spec, int machine, int listener, pid_t session)
{
	signal(SIGCHLD, SIG_IGN);
	/* A change of credentials clears the parent's death signal, so that comes last. */
	if (leave_session(machine, listener) < 0 || files_as_user(spec) < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) < 0 ||
	    prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != session)
		_exit(1);
	for (;;) {
		int connection = accept(FD_LISTENER, NULL, NULL);
		if (connection < 0 && errno != EINTR && errno != ECONNABORTED)
			_exit(1);
		if (connection >= 0 && fork() == 0)
			launch_for(connection);
		close(connection);
	}
}

static void end_session(int number)
{
	(void)number;
	_exit(1);
}

int launcher_start(const struct spec *spec, int machine, const char *path)
{
	int listener = unix_listen(path, 0600);
	pid_t session = getpid();
	if (listener < 0 || sigaction(SIGCHLD, &(struct sigaction){ .sa_handler = end_session, .sa_flags = SA_NOCLDSTOP }, NULL) < 0)
		return -1;
	pid_t launcher = fork();
	if (launcher == 0)
		run_launcher(spec, machine, listener, session);
	return launcher < 0 ? -1 : close(listener);
}
