/*
 * Copies POSIX timers and timerfds. The copy's timer runs beside the original's from then on, so the original can still
 * resume. The hand-over drops the signals of the original's timers.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "process.h"

#define SET_TICKS _IOW('T', 0, uint64_t)

enum { SECOND_NS = 1000000000 };

/* The kernel's struct sigevent. */
struct event {
	uint64_t value;
	int32_t signal, notify, tid, padding[11];
};

static int is_zero(struct timespec time)
{
	return time.tv_sec == 0 && time.tv_nsec == 0;
}

static int is_longer(struct timespec a, struct timespec b)
{
	return a.tv_sec > b.tv_sec || (a.tv_sec == b.tv_sec && a.tv_nsec > b.tv_nsec);
}

static int has_signal_in(const struct task *task, enum signal_queue queue, int id)
{
	siginfo_t info;
	for (uint64_t index = 0; task_peek_signal(task, queue, index, &info); index++)
		if (info.si_code == SI_TIMER && info.si_timerid == id)
			return 1;
	return 0;
}

static int has_expired(const struct process *process, int id)
{
	int found = has_signal_in(process->originals, QUEUE_OF_PROCESS, id);
	for (size_t i = 0; !found && i < process->thread_count; i++)
		found = has_signal_in(&process->originals[i], QUEUE_OF_THREAD, id);
	return found;
}

/* The kernel numbers the timers of a process in sequence, so it is asked until it gives the original's number. */
static void create(struct task *task, const struct timer *timer)
{
	struct event event = { timer->value, timer->signal, timer->notify, timer->tid, { 0 } };
	uint64_t scratch = task->space->scratch;
	space_write(task->space, scratch + PAGE, &event, sizeof event);
	for (;;) {
		must(task_call(task, SYS_timer_create, timer->clock, scratch + PAGE, scratch), "timer_create");
		int id = (int)scratch_value(task);
		if (id == timer->id)
			return;
		if (id > timer->id)
			fail("keeping a timer's number", EEXIST);
		must(task_call(task, SYS_timer_delete, id), "timer_delete");
	}
}

void timers_copy(struct process *process, const struct timer *timer)
{
	struct task *from = process->originals, *to = process->copies;
	struct itimerspec time;
	scratch_map(from, 0);
	scratch_map(to, 0);
	create(to, timer);
	must(task_call(from, SYS_timer_gettime, timer->id, from->space->scratch), "timer_gettime");
	space_read(from->space, from->space->scratch, &time, sizeof time);
	/* A signal that the original has not taken yet is raised again, unless the timer has been set anew since. */
	if (has_expired(process, timer->id) && !is_longer(time.it_value, time.it_interval))
		time.it_value = (struct timespec){ 0, 1 };
	space_write(to->space, to->space->scratch, &time, sizeof time);
	must(task_call(to, SYS_timer_settime, timer->id, 0, to->space->scratch), "timer_settime");
	scratch_unmap(from);
	scratch_unmap(to);
}

struct timer_state {
	int clock, flags;
	uint64_t ticks;
	struct itimerspec time;
};

static struct timer_state read_state(pid_t pid, int fd)
{
	struct timer_state state = { 0 };
	struct itimerspec *time = &state.time;
	char name[32];
	snprintf(name, sizeof name, "fdinfo/%d", fd);
	char *text = proc_read(pid, name), *start = text == NULL ? NULL : strstr(text, "clockid:");
	if (start == NULL ||
	    sscanf(start, "clockid: %d ticks: %lu settime flags: %o it_value: (%ld, %ld) it_interval: (%ld, %ld)",
	           &state.clock, &state.ticks, (unsigned *)&state.flags, &time->it_value.tv_sec,
	           &time->it_value.tv_nsec, &time->it_interval.tv_sec, &time->it_interval.tv_nsec) != 7)
		fail("reading a timerfd", EINVAL);
	free(text);
	return state;
}

static struct timespec from_now(int clock, struct timespec time)
{
	struct timespec now;
	if (clock_gettime(clock, &now) < 0)
		fail("clock_gettime", errno);
	long ns = now.tv_nsec + time.tv_nsec;
	return (struct timespec){ now.tv_sec + time.tv_sec + ns / SECOND_NS, ns % SECOND_NS };
}

void timers_copy_descriptor(struct process *process, int from, int to)
{
	struct itimerspec before;
	int source = original_descriptor(process, from), target = copy_descriptor(to);
	/* This call brings the ticks of a periodic timer up to date. */
	if (timerfd_gettime(source, &before) < 0)
		fail("timerfd_gettime", errno);
	struct timer_state state = read_state(process->pid, from);
	/* It has expired between the two readings. The tick is counted already, or the kernel is about to do that. */
	if (is_zero(state.time.it_value) && !is_zero(before.it_value)) {
		state.ticks += state.ticks == 0;
		state.time.it_value = state.time.it_interval;
	}
	if (state.flags & TFD_TIMER_ABSTIME && !is_zero(state.time.it_value))
		state.time.it_value = from_now(state.clock, state.time.it_value);
	if (timerfd_settime(target, state.flags, &state.time, NULL) < 0 ||
	    (state.ticks > 0 && ioctl(target, (int)SET_TICKS, &state.ticks) < 0))
		fail("setting a timerfd", errno);
	close(source);
	close(target);
}
