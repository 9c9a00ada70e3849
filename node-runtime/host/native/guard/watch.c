/* The guard attaches as root, because Yama may demand that, and reads nothing of the job until it is the job's user. */
#define _GNU_SOURCE
#include "watch.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "events.h"
#include "holds.h"
#include "ignored-signals.h"
#include "native/continue.h"
#include "native/io.h"
#include "native/unix.h"
#include "request.h"
#include "state.h"

enum { LAUNCH_TIMEOUT_MS = 120000 };

static volatile sig_atomic_t must_leave, must_give_up, freezer;
static uid_t agent;

static void on_signal(int signal, siginfo_t *info, void *context)
{
	(void)context;
	must_leave |= signal == SIGUSR1 && info->si_uid == agent;
	must_give_up |= signal == SIGUSR2 && info->si_uid == agent;
	if (signal == SIGURG && info->si_uid == agent)
		freezer = info->si_pid;
}

void catch_signals(void)
{
	const struct sigaction action = { .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO };
	agent = getuid();
	sigaction(SIGALRM, &action, NULL);
	sigaction(SIGUSR1, &action, NULL);
	sigaction(SIGUSR2, &action, NULL);
	sigaction(SIGURG, &action, NULL);
	signal(SIGPIPE, SIG_IGN);
}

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

/* `freeze` cannot trace a guarded job, so the guard holds the threads and continues their calls for it. */
static void park_until_exit_of(pid_t pid)
{
	struct pollfd exited = { (int)syscall(SYS_pidfd_open, pid, 0), POLLIN, 0 };
	events_park_all();
	while (exited.fd >= 0 && poll(&exited, 1, -1) < 0 && errno == EINTR)
		;
	close(exited.fd);
	freezer = 0;
	events_unpark(0);
}

/* The agent repeats its signals, because one that arrives just before the wait does not end it. */
static int serve(void)
{
	while (!must_leave) {
		if (freezer != 0)
			park_until_exit_of(freezer);
		if (must_give_up) {
			must_give_up = 0;
			holds_give_up();
		}
		if (events_next() < 0)
			return 0;
	}
	events_park_all();
	events_leave_stopped();
	return 0;
}

/* Pid 1 is root until its own exec, which follows the program's. Returns the status of the program's exec stop. */
static int await_execs(pid_t program, pid_t init)
{
	int status, program_status = 0;
	for (;;) {
		pid_t tid = waitpid(-1, &status, __WALL);
		if (tid < 0 && errno == EINTR)
			continue;
		if (tid < 0)
			_exit(0);
		if (!WIFSTOPPED(status))
			thread_forget(tid);
		else if (tid == program && status >> 16 == PTRACE_EVENT_EXEC)
			program_status = status;
		else
			trace(PTRACE_CONT, tid, 0, (void *)(long)(status >> 16 == 0 ? WSTOPSIG(status) : 0));
		if (tid == init && status >> 16 == PTRACE_EVENT_EXEC)
			return program_status;
	}
}

int guard_launch(void)
{
	struct ucred peer;
	int parent = go_to_background();
	/* The program connects as its user. Only the job can reach this directory. */
	int listener = request.socket == NULL ? -1 : unix_listen(request.socket, 0666);
	if (listener < 0)
		fail("socket");
	report_ready(parent);
	int program = poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, LAUNCH_TIMEOUT_MS) == 1
	                      ? accept(listener, NULL, NULL)
	                      : -1;
	unlink(request.socket);
	close(listener);
	if (program < 0 || getsockopt(program, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer }) < 0)
		fail("program");
	pid_t init = (pid_t)thread_status(peer.pid, "PPid:", 10);
	threads_seize(init);
	threads_seize(peer.pid);
	if (thread_count != 2 || write_all(program, "", 1) < 0)
		fail("ptrace");
	close(program);
	int status = await_execs(peer.pid, init);
	become_user();
	if (status != 0)
		events_handle(peer.pid, status);
	return serve();
}

/* Every thread reports a new interrupt stop before it runs. That tells whether it is still stopped, and applies a hold.
 */
int guard_continue(char **pids)
{
	int parent = go_to_background();
	/* Only a job that has seen no newer CPU can have a debugger here. */
	if (threads_seize_all() < 0 && request.is_strict)
		fail("ptrace");
	become_user();
	EACH_THREAD(thread)
	if (trace(PTRACE_INTERRUPT, thread->tid, 0, NULL) == 0)
		while (waitpid(thread->tid, NULL, __WALL) < 0 && errno == EINTR)
			;
	continue_unnoticed(pids);
	report_ready(parent);
	EACH_THREAD(thread)
	{
		const struct thread *first = threads;
		while (first->process != thread->process)
			first++;
		if (first == thread && !thread->is_init)
			hold_before_program(thread);
		thread->hold = first->hold;
		thread->is_dismissed = first->is_dismissed;
	}
	EACH_THREAD(thread)
	{
		ignored_follow(thread);
		trace(PTRACE_INTERRUPT, thread->tid, 0, NULL);
		thread_resume(thread, 0);
	}
	return serve();
}
