/* The loop of the stand-in for the program's parent. */
#define _GNU_SOURCE
#include "parent.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../helpers/parasite.h"
#include "successors.h"

/* A job among home's processes has its own mounts. A sender that has exited, as kill(1) does at once, counts as its own. */
static int has_our_mounts(pid_t pid)
{
	char path[32];
	struct stat own, other;
	snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
	if (stat(path, &other) < 0)
		return errno == ENOENT;
	return stat("/proc/self/ns/mnt", &own) == 0 && own.st_ino == other.st_ino;
}

int is_from_job(const struct signalfd_siginfo *info)
{
	pid_t sender = (pid_t)info->ssi_pid;
	/* The kernel has no pid, and neither has a process outside the job's namespace. */
	if (info->ssi_code > 0 || sender <= 1 || sender == getpid())
		return 0;
	int has_own_pids = getsid(0) == 1;
	return has_own_pids || getsid(sender) == getsid(0) || has_our_mounts(sender);
}

/* Returns whether the program has exited. */
static int report_changes(pid_t program)
{
	enum { CHANGES = WSTOPPED | WCONTINUED | WNOHANG };
	siginfo_t info = { 0 };
	for (; waitid(P_PID, (id_t)program, &info, CHANGES) == 0 && info.si_pid != 0; info.si_pid = 0)
		sigqueue(1, SIGNAL_FROM_PARENT,
		         (union sigval){ .sival_int = info.si_code == CLD_STOPPED ? info.si_status : 0 });
	return waitid(P_PID, (id_t)program, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid != 0;
}

/* Returns whether there were any. */
static int pass_on_signals(int signals)
{
	struct signalfd_siginfo info;
	int has_signals = 0;
	for (; read(signals, &info, sizeof info) > 0; has_signals = 1)
		if (info.ssi_signo == SIGNAL_CLEAN_UP && info.ssi_pid == 1)
			parasite_unmap();
		else if (is_from_job(&info))
			sigqueue(1, SIGNAL_FOR_PARENT, (union sigval){ .sival_int = (int)info.ssi_signo });
	return has_signals;
}

int parent_serve(pid_t program)
{
	int is_reusable = successors_open();
	sigset_t all;
	sigfillset(&all);
	prctl(PR_SET_NAME, PARENT_NAME);
	struct pollfd signals = { signalfd(-1, &all, SFD_NONBLOCK | SFD_CLOEXEC), POLLIN, 0 };
	while (program > 0) {
		int has_exited = report_changes(program), has_signals = pass_on_signals(signals.fd);
		if (has_exited)
			program = is_reusable ? successors_start(program) : -1;
		else if (!has_signals)
			poll(&signals, 1, -1);
	}
	return 0;
}
