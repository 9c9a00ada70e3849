/* Restarts an interrupted wait with the rest of its timeout. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>

#include "native/extended-stat.h"
#include "interrupted-call.h"

enum { NS_PER_MS = 1000000, NS_PER_S = 1000000000, NONE = -1, EPOLL_PWAIT2 = 441 };
/* Smaller arguments are numbers, and larger ones can be addresses. */
enum { MIN_ADDRESS = 1 << 20 };

/* The positions of a call's relative timeout, and of the pointer through which the kernel returns the rest of it. */
static const struct wait {
	long number;
	int timeout, is_ms, rest;
} WAITS[] = {
	{ SYS_nanosleep, 0, 0, 1 },          { SYS_clock_nanosleep, 2, 0, 3 }, { SYS_poll, 2, 1, NONE },
	{ SYS_futex, 3, 0, NONE },           { SYS_epoll_wait, 3, 1, NONE },   { SYS_epoll_pwait, 3, 1, NONE },
	{ EPOLL_PWAIT2, 3, 0, NONE },        { SYS_semtimedop, 3, 0, NONE },   { SYS_io_getevents, 4, 0, NONE },
	{ SYS_rt_sigtimedwait, 2, 0, NONE },
};

/* These fail with EINTR after any stop, those on sockets only if the socket has a timeout (signal(7)). */
static const long UNTIMED[] = { SYS_semop,    SYS_accept,  SYS_accept4,  SYS_connect, SYS_read,    SYS_readv,  SYS_recvfrom,
	                        SYS_recvmsg, SYS_recvmmsg, SYS_write,   SYS_writev,  SYS_sendto, SYS_sendmsg, SYS_sendmmsg };

static int read_time(pid_t tid, uint64_t at, struct timespec *time)
{
	return at != 0 && tracee_read(tid, at, time, sizeof *time) == 0 && time->tv_sec >= 0 && time->tv_nsec >= 0 &&
	       time->tv_nsec < NS_PER_S;
}

/* After an earlier stop, as by ^Z, the thread is in restart_syscall. Only the arguments still tell which call that is. */
static long restarted_call(pid_t tid, const struct user_regs_struct *regs)
{
	struct timespec time;
	uint64_t command = regs->rsi & ~(uint64_t)(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME), value;
	if (regs->rdi < MIN_ADDRESS)
		return read_time(tid, regs->rdx, &time) ? SYS_clock_nanosleep : regs->rdi == 0 ? SYS_poll : NONE;
	if ((command == FUTEX_WAIT || command == FUTEX_WAIT_BITSET) && read_time(tid, regs->r10, &time))
		return tracee_read(tid, regs->rdi, &value, sizeof value) == 0 && (uint32_t)value == (uint32_t)regs->rdx ? SYS_futex : NONE;
	if (regs->rsi != 0 && regs->rsi < MIN_ADDRESS)
		return SYS_poll;
	return read_time(tid, regs->rdi, &time) ? SYS_nanosleep : NONE;
}

/* Whether the timeout is a span of real time, and not a deadline or an amount of CPU time. */
static int is_span(const struct user_regs_struct *regs)
{
	int clock = (int)regs->rdi;
	if (regs->orig_rax == SYS_futex)
		return (regs->rsi & FUTEX_CMD_MASK & 0xff) == FUTEX_WAIT;
	return regs->orig_rax != SYS_clock_nanosleep || (clock >= 0 && clock != CLOCK_PROCESS_CPUTIME_ID);
}

/* Returns the timeout, or -1 if there is none or it is too long to matter. */
static int64_t timeout_ns(pid_t tid, const struct wait *wait, uint64_t argument)
{
	struct timespec time;
	if (wait->is_ms)
		return (int)argument < 0 ? -1 : (int64_t)(int)argument * NS_PER_MS;
	return read_time(tid, argument, &time) && time.tv_sec < INT32_MAX ? time.tv_sec * NS_PER_S + time.tv_nsec : -1;
}

/* Whenever the rest is not certain, the whole timeout starts again. A wait can therefore end late, but never early. */
static void shorten_timeout(struct stopped_thread *thread, const struct wait *wait, const struct sleep *before)
{
	uint64_t argument = *argument_of(&thread->regs, wait->timeout);
	uint64_t returned = wait->rest == NONE ? 0 : *argument_of(&thread->regs, wait->rest);
	int64_t whole = timeout_ns(thread->tid, wait, argument), rest = whole;
	if (returned != 0)
		rest = timeout_ns(thread->tid, wait, returned);
	else if (whole > (sleep_is_exact(before) ? 0 : NEGLIGIBLE_SLEEP_NS) && is_span(&thread->regs))
		rest = whole - sleep_elapsed_ns(thread->tid, before);
	if (whole - rest < NEGLIGIBLE_SLEEP_NS || (rest <= 0 && (returned != 0 || !sleep_is_exact(before))))
		return;
	rest = rest < 0 ? 0 : rest;
	struct continuation continuation = continuation_begin(thread);
	struct timespec time = { rest / NS_PER_S, rest % NS_PER_S };
	memcpy(continuation.frame.data, &time, sizeof time);
	*argument_of(&continuation.regs, wait->timeout) = wait->is_ms ? (uint64_t)(rest + NS_PER_MS - 1) / NS_PER_MS : continuation.data_address;
	continuation_install(thread, &continuation);
}

void continue_wait(struct stopped_thread *thread, const struct sleep *before)
{
	struct user_regs_struct *regs = &thread->regs;
	long error = interrupted_with(regs), number = (long)regs->orig_rax;
	if (error != EINTR && error != RESTART_BLOCK)
		return;
	if (error == RESTART_BLOCK && number == SYS_restart_syscall)
		number = restarted_call(thread->tid, regs);
	for (size_t i = 0; i < sizeof UNTIMED / sizeof *UNTIMED; i++)
		if (UNTIMED[i] == number)
			regs->rax = (uint64_t)-RESTART_NO_HANDLER;
	for (size_t i = 0; i < sizeof WAITS / sizeof *WAITS; i++) {
		if (WAITS[i].number != number)
			continue;
		regs->orig_rax = (uint64_t)number;
		regs->rax = (uint64_t)-RESTART_NO_HANDLER;
		shorten_timeout(thread, &WAITS[i], before);
	}
}

/* The file system is not asked, because it may be what the thread is waiting for. */
static int is_regular_file(pid_t tid, long fd)
{
	char path[64];
	struct extended_stat file;
	snprintf(path, sizeof path, "/proc/%d/fd/%ld", (int)tid, fd);
	return extended_stat(AT_FDCWD, path, CACHED_ATTRIBUTES, TYPE_FIELD, &file) == 0 && S_ISREG(file.mode);
}

int can_be_cut_short(pid_t tid)
{
	const char *text = tracee_file(tid, "syscall");
	char *arguments;
	long number = strtol(text, &arguments, 10);
	int result = arguments == text || number == SYS_getrandom || number == SYS_restart_syscall;
	for (size_t i = 0; i < sizeof WAITS / sizeof *WAITS; i++)
		result |= WAITS[i].number == number;
	for (size_t i = 0; i < sizeof UNTIMED / sizeof *UNTIMED; i++)
		result |= UNTIMED[i] == number && (number == SYS_semop || !is_regular_file(tid, strtol(arguments, NULL, 16)));
	return result;
}
