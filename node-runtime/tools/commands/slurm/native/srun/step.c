/* Runs the tasks of a step to their end: passes on their output and the signals for them, and applies the time limits.
 */
#define _GNU_SOURCE
#include "step.h"

#include <signal.h>
#include <stdlib.h>

#include "mpi/mpi.h"
#include "mpi/world.h"
#include "native/clock.h"
#include "relay.h"
#include "report.h"
#include "tasks.h"

enum { SIGNALS_POLL_MS = 1000 };
/* The time between SIGTERM and SIGKILL, which is Slurm's default KillWait. */
enum { KILL_WAIT_MS = 30000 };
/* When an MPI task has failed, the others get this long to end with their own messages and statuses. */
enum { BROKEN_WORLD_MS = 1000 };
enum origin { NOT_RECEIVED, FROM_PROCESS, FROM_TERMINAL };

static const int FORWARDED[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM };
static volatile sig_atomic_t received[NSIG];

/* The monotonic times at which something is due, or 0. */
struct deadlines {
	long long signals, limit, world, kill;
};

static void on_signal(int number, siginfo_t *info, void *context)
{
	(void)context;
	received[number] = info->si_code == SI_KERNEL ? FROM_TERMINAL : FROM_PROCESS;
}

/* The signals arrive only during ppoll(). */
static void catch_signals(void)
{
	struct sigaction action = { .sa_sigaction = on_signal, .sa_flags = SA_SIGINFO };
	sigset_t blocked;
	sigemptyset(&blocked);
	for (size_t i = 0; i <= sizeof FORWARDED / sizeof *FORWARDED; i++) {
		int number = i == 0 ? SIGCHLD : FORWARDED[i - 1];
		sigaddset(&blocked, number);
		sigaction(number, &action, NULL);
	}
	sigprocmask(SIG_BLOCK, &blocked, NULL);
	signal(SIGPIPE, SIG_IGN);
}

static void forward_signals(void)
{
	sigset_t none, blocked;
	/* ppoll() delivers no signal while a descriptor is ready, as it always is for a task that prints fast. */
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, &blocked);
	sigprocmask(SIG_SETMASK, &blocked, NULL);
	for (size_t i = 0; i < sizeof FORWARDED / sizeof *FORWARDED; i++) {
		int number = FORWARDED[i];
		if (received[number] != NOT_RECEIVED)
			tasks_signal(number, received[number] == FROM_TERMINAL);
		received[number] = NOT_RECEIVED;
	}
}

static int is_due(long long *deadline)
{
	int has_passed = *deadline != 0 && time_until(*deadline) == 0;
	if (has_passed)
		*deadline = 0;
	return has_passed;
}

static void check_deadlines(struct deadlines *due, const struct step_record *step)
{
	if (is_due(&due->signals)) {
		for (int number; (number = job_take_signal()) != 0;)
			tasks_signal(number, 0);
		due->signals = monotonic_ms() + SIGNALS_POLL_MS;
	}
	if (is_due(&due->limit)) {
		report_error("*** STEP %s.%d CANCELLED DUE TO TIME LIMIT ***", getenv("SLURM_JOB_ID"), step->id);
		tasks_signal(SIGTERM, 0);
		due->kill = monotonic_ms() + KILL_WAIT_MS;
	}
	if (is_due(&due->kill))
		tasks_signal(SIGKILL, 0);
}

static int has_failed(const struct step_record *step)
{
	return step->status != 0 || step->signal != 0;
}

static void wait_for_event(struct pollfd *fds, int relay_fds)
{
	sigset_t none;
	sigemptyset(&none);
	relay_poll(fds);
	int count = relay_fds + mpi_poll(fds + relay_fds);
	if (ppoll(fds, (nfds_t)count, &(struct timespec){ .tv_sec = 1 }, &none) > 0)
		relay_serve(fds);
}

/* Returns -1 if the tasks use an MPI that cannot be connected. */
static int wait_for_tasks(const struct options *options, struct step_record *step, int relay_fds)
{
	struct pollfd *fds = allocate(relay_fds + step->tasks + 1, sizeof *fds);
	long long start = monotonic_ms();
	struct deadlines due = { .signals = start + SIGNALS_POLL_MS };
	due.limit = options->minutes == 0 ? 0 : start + 60000LL * options->minutes;
	int result, mpi_status = 0;
	for (int is_ending = 0;;) {
		/* A task's last call is read after its exit, so that the two are judged together. */
		int running = tasks_reap(step);
		result = mpi_serve();
		if (result == 0 && mpi_status == 0 && (mpi_status = world_failure()) != 0)
			due.world = monotonic_ms() + BROKEN_WORLD_MS;
		/* The MPI_Abort of MPICH 5 returns to its caller, so the tasks are killed at once. */
		if (running == 0 || result < 0 || world_is_aborted())
			break;
		if (!is_ending && (is_due(&due.world) || (options->kills_on_bad_exit && has_failed(step)))) {
			tasks_signal(SIGTERM, 0);
			due.kill = monotonic_ms() + KILL_WAIT_MS;
			is_ending = 1;
		}
		if (due.kill == 0 && options->wait_seconds > 0 && running < step->tasks)
			due.kill = monotonic_ms() + 1000LL * options->wait_seconds;
		wait_for_event(fds, relay_fds);
		/* This may take a SIGCHLD, so the tasks are reaped between it and the next wait. */
		forward_signals();
		check_deadlines(&due, step);
	}
	if (!has_failed(step))
		step->status = mpi_status;
	free(fds);
	return result;
}

/* A shell stops its loop at Ctrl-C only if the command has died of that signal. */
static void die_of_interrupt(void)
{
	sigset_t none;
	sigemptyset(&none);
	signal(SIGINT, SIG_DFL);
	raise(SIGINT);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

int step_run(const struct options *options, struct step_record *step)
{
	int relay_fds = relay_open(options);
	catch_signals();
	tasks_start(options, step);
	int is_unconnected = wait_for_tasks(options, step, relay_fds) < 0;
	tasks_signal(SIGKILL, 0);
	if ((relay_finish() < 0 || is_unconnected) && !has_failed(step))
		step->status = 1;
	job_end_step(step);
	if (is_unconnected)
		mpi_refuse(options);
	if (step->signal == SIGINT)
		die_of_interrupt();
	return step->signal == 0 ? step->status : 128 + step->signal;
}
