/* Forwards the deputy's signals to the job, and mirrors the job's stops for the shell's job control. */
#define _GNU_SOURCE
#include "signals.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../io/terminal.h"
#include "end-report.h"
#include "services.h"
#include "witness.h"

static uint64_t continued; /* the offset after the last forwarded SIGCONT */
static uint64_t from_keys;
static unsigned times_received[NSIG];

/* The C libraries reserve this signal, so no program expects it from another process. */
enum { ON_PARENT_DEATH = 32 };
static pid_t watched_parent;
static int outlives_parent;

void signals_watch_parent(pid_t parent)
{
	watched_parent = parent;
}

void signals_outlive_parent(void)
{
	outlives_parent = 1;
}

/* SIGKILL is not passed on, because a kill(-1) in the job or the shutdown of its host sends it too. */
void signals_send_to_parent(uint64_t signals)
{
	char text[160];
	for (int number = 1; number < NSIG && getppid() == watched_parent; number++) {
		if (!(signals >> (number - 1) & 1) ||
		    (number != SIGKILL && !services_are_confined() && kill(watched_parent, number) == 0))
			continue;
		snprintf(text, sizeof text, "the job fails, because it sent signal %d to its parent, which did not get that", number);
		ask_note_refusal(text);
	}
}

static void forward(struct source *to, int number, int to_group)
{
	unsigned char byte = (unsigned char)(number | (to_group ? 128 : 0));
	if (number >= 128 || ring_space(&to->ring) == 0)
		return;
	ring_put(&to->ring, to->ring.end, &byte, 1);
	if (number == SIGCONT)
		continued = to->ring.end;
}

void signals_rewind(struct source *to, uint64_t offset)
{
	unsigned char pending[256];
	size_t count = ring_copy(&to->ring, to->ring.base, pending, sizeof pending);
	to->ring.base = to->ring.end = to->sent = offset;
	continued = 0;
	for (size_t i = 0; i < count; i++)
		forward(to, pending[i] & 127, pending[i] & 128);
}

/* It is about a pipe or a child of the deputy itself. */
static int is_own(const struct signalfd_siginfo *info)
{
	return (info->ssi_signo == SIGPIPE && info->ssi_pid == (uint32_t)getpid()) ||
	       (info->ssi_signo == SIGCHLD && info->ssi_code > 0);
}

/* ssi_code > 0 means that the kernel sent the signal, for a terminal key. */
static int is_for_group(const struct signalfd_siginfo *info)
{
	return info->ssi_signo == SIGCONT || witness_saw((int)info->ssi_signo, (pid_t)info->ssi_pid) || info->ssi_code > 0;
}

/* Whether a tool such as `plumpos batch` has tied the job to itself. Its SIGTERM then means the whole job. */
static int ends_with_parent(void)
{
	int number = 0;
	return prctl(PR_GET_PDEATHSIG, &number) == 0 && number == SIGKILL;
}

int signals_open(void)
{
	sigset_t set;
	struct sigaction action;
	memset(&set, 0xff, sizeof set); /* musl's sigfillset omits three signals, including glibc's SIGRTMIN */
	for (int number = 1; number < NSIG; number++)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			sigdelset(&set, number);
	sigaddset(&set, SIGPIPE);
	/* glibc's sigprocmask, which the sanitized build has, would leave the signals of its threads unblocked. */
	syscall(SYS_rt_sigprocmask, SIG_SETMASK, &set, NULL, (NSIG - 1) / 8);
	if (!ends_with_parent() && !outlives_parent && watched_parent != 0) {
		prctl(PR_SET_PDEATHSIG, ON_PARENT_DEATH);
		kill(getpid(), ON_PARENT_DEATH); /* it may have exited already */
	}
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int signals_take(int fd, struct source *to, const struct local *local)
{
	struct signalfd_siginfo info;
	int resized = 0;
	while (read(fd, &info, sizeof info) == sizeof info) {
		int number = (int)info.ssi_signo;
		if (number == ON_PARENT_DEATH && watched_parent != 0) {
			if (getppid() != watched_parent)
				forward(to, PARENT_EXITED, 0);
			continue;
		}
		times_received[number]++;
		if (number == SIGCONT) {
			terminal_continued(local);
			resized = 1; /* size changes were not reported while we were stopped */
		}
		if (number == SIGINT || number == SIGQUIT)
			from_keys = (from_keys & ~(1ULL << (number - 1))) | (uint64_t)(info.ssi_code > 0) << (number - 1);
		if (number == SIGTERM && ends_with_parent())
			forward(to, END_WITH_PROGRAM, 0);
		if (number == SIGWINCH && local->terminal >= 0)
			resized = 1;
		else if (!is_own(&info))
			forward(to, number, is_for_group(&info));
	}
	return resized;
}

unsigned signals_times_received(int number)
{
	return times_received[number];
}

uint64_t signals_from_keys(void)
{
	return from_keys;
}

/*
 * SIGCHLD is unblocked while we stop ourselves. The agent sees from this that our stop mirrors the job's, so it need
 * not stop the job.
 */
static void mark_own_stop(int how)
{
	sigset_t mark;
	sigemptyset(&mark);
	sigaddset(&mark, SIGCHLD);
	sigprocmask(how, &mark, NULL);
}

/*
 * If nobody could continue us (an orphaned process group), the kernel ignores the stop, and the job resumes as a local
 * process would. A stop that the job reported before it received our last SIGCONT is stale: we read the report late
 * because we were stopped ourselves.
 */
void signals_stop(int number, struct source *to, struct local *local)
{
	sigset_t set;
	if (to->ring.base < continued)
		return;
	int raw = terminal_restore(local);
	sigemptyset(&set);
	sigaddset(&set, number);
	mark_own_stop(SIG_UNBLOCK);
	kill(raw && number == SIGTSTP ? 0 : getpid(), number);
	sigprocmask(SIG_UNBLOCK, &set, NULL);
	sigprocmask(SIG_BLOCK, &set, NULL);
	mark_own_stop(SIG_BLOCK);
	sigpending(&set);
	if (!sigismember(&set, SIGCONT))
		forward(to, SIGCONT, 1);
}
