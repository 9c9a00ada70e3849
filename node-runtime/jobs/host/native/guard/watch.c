/* The guard traces only the processes that need it, and attaches to others when they load code that does. */
#define _GNU_SOURCE
#include "watch.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bit-counts.h"
#include "events.h"
#include "holds.h"
#include "ignored-signals.h"
#include "loads.h"
#include "native/clock.h"
#include "native/continue.h"
#include "native/io.h"
#include "native/pid-inside.h"
#include "native/unix.h"
#include "opens.h"
#include "request.h"

enum { LAUNCH_TIMEOUT_MS = 120000, REVIEW_MS = 250, IDLE_REVIEW_MS = 5000 };

static pid_t init;

/* Returns in a child. The parent exits with 0 once the child has written to the descriptor, or with 1 if it has died.
 */
static int go_to_background(void)
{
	int ends[2];
	char byte;
	pid_t child = pipe(ends) < 0 ? -1 : fork();
	if (child < 0)
		fail("fork");
	close(ends[child == 0 ? 0 : 1]);
	if (child > 0)
		_exit(read_some(ends[0], &byte, 1) != 1);
	setsid();
	state_open();
	return ends[1];
}

/* The agent waits until its output streams are closed. */
static void report_ready(int parent)
{
	write_all(parent, "", 1);
	close(parent);
	dup2(STDIN_FILENO, STDOUT_FILENO);
	dup2(STDIN_FILENO, STDERR_FILENO);
}

static void note_init(pid_t pid)
{
	char text[16];
	snprintf(text, sizeof text, "%d", pid);
	if (init == 0 && pid_inside(text) == 1)
		init = pid;
}

void watch_begin(int attaches)
{
	each_process(note_init);
	if (request.watched == 0)
		return become_user(attaches);
	opens_watch(init);
	opens_end_job_with_guard(init);
	bit_counts_start();
	become_user(attaches);
	opens_serve();
}

void watch_check_all(void)
{
	EACH_THREAD (thread)
		if (request.watched != 0 && thread == thread_after(NULL, thread->process))
			loads_check_process(thread, request.is_strict);
}

void watch_end(void)
{
	events_leave_stopped();
	opens_end_job_with_guard(0);
}

/* `freeze` cannot trace the guard's threads, so the guard holds them and continues their calls for it. */
static void park_until_exit_of(pid_t pid)
{
	struct pollfd exited = { (int)syscall(SYS_pidfd_open, pid, 0), POLLIN, 0 };
	events_park(0);
	while (exited.fd >= 0 && poll(&exited, 1, -1) < 0 && errno == EINTR)
		;
	close(exited.fd);
	orders.freezer = 0;
	ignored_before_resume();
	events_unpark(0);
}

/* Returns whether the job is ready to be left. */
static int try_to_leave(void)
{
	orders.must_leave = 0;
	if (state_urgency() != FATAL) {
		threads_seize_all();
		events_park(0);
	}
	if (state_urgency() == FATAL)
		events_unpark(0);
	return state_urgency() != FATAL;
}

/* A review reads files for each thread, so it takes at most a twentieth of the time. */
static int serve(void)
{
	for (long long review_at = 0; !(orders.must_leave && try_to_leave());) {
		if (orders.freezer != 0)
			park_until_exit_of(orders.freezer);
		if (orders.must_give_up)
			holds_give_up();
		orders.must_give_up = 0;
		if (time_until(review_at) == 0) {
			long long start = monotonic_ms();
			if (each_process(NULL) == 0)
				return 0;
			threads_complete();
			holds_review();
			ignored_review();
			review_at = start + REVIEW_MS + 20 * (monotonic_ms() - start);
		}
		events_next(thread_count == 0 && state_urgency() == OPTIONAL ? IDLE_REVIEW_MS : time_until(review_at));
	}
	watch_end();
	return 0;
}

int guard_launch(void)
{
	int parent = go_to_background();
	/* The program connects as its user. Only the job can reach this directory. */
	int listener = request.socket == NULL ? -1 : unix_listen(request.socket, 0666);
	if (listener < 0)
		fail("socket");
	opens_start();
	report_ready(parent);
	int program = poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, LAUNCH_TIMEOUT_MS) == 1
	                      ? accept(listener, NULL, NULL)
	                      : -1;
	unlink(request.socket);
	close(listener);
	if (program < 0)
		fail("program");
	watch_begin(1);
	if (write_all(program, "", 1) < 0)
		fail("program");
	close(program);
	return serve();
}

/* Every thread reports a new interrupt stop before it runs. That tells whether it is still stopped, and applies a hold.
 */
int guard_continue(char **pids)
{
	int parent = go_to_background();
	opens_start();
	/* Only a job that has seen no newer CPU can have a debugger here. */
	if (threads_seize_all() < 0 && request.is_strict)
		fail("ptrace");
	watch_begin(1);
	EACH_THREAD (thread)
		if (trace(PTRACE_INTERRUPT, thread->tid, 0, NULL) == 0)
			while (waitpid(thread->tid, NULL, __WALL) < 0 && errno == EINTR)
				;
	continue_unnoticed(pids);
	report_ready(parent);
	watch_check_all();
	ignored_before_resume();
	EACH_THREAD (thread) {
		trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		thread_resume(thread, 0);
	}
	return serve();
}
