/* Stand-ins are in neither a job's tree nor its cgroup, so CRIU and the shim never meet them. */
#define _GNU_SOURCE
#include "stand-in-maker.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "control.h"
#include "native/clock.h"
#include "native/io.h"
#include "native/share-calls.h"
#include "process-facts.h"
#include "process.h"
#include "stand-in.h"

enum { TIMEOUT_MS = 5000 };

struct task {
	enum { TASK_HOLD, TASK_HOLD_FOREIGN, TASK_RELEASE, TASK_SIGNAL, TASK_CONTINUE } type;
	uint32_t init, pid;
	uint64_t signals;
};

/* It is sent twice: with the pipe for orders, and with that for signals. */
struct outcome {
	int error, is_new;
	uint32_t pid;
};

static int channel = -1;
static uid_t user;

/* A guest can read the mounts and the network of every process in its /proc, and must not learn those of its host. */
static _Noreturn void become_stand_in(int init, uid_t uid, int ready)
{
	if (init >= 0 && (setns(init, CLONE_NEWNET) < 0 || chroot("/proc/self/fdinfo") < 0))
		_exit(1);
	become(&(struct account){ .uid = uid, .gid = NOBODY }, OOM_PROTECTED);
	prctl(PR_SET_DUMPABLE, init < 0);
	write_all(ready, "", 1);
	stand_in_open_pipes();
	stand_in_run();
}

/* Returns the new process's PID in our namespace, or -1 with errno. */
static pid_t create(const struct task *task)
{
	struct clone_args args = { .exit_signal = SIGCHLD, .set_tid = (uintptr_t)&task->pid, .set_tid_size = 1 };
	struct process_facts facts;
	int ready[2] = { -1, -1 }, init = task->init == 0 ? -1 : (int)syscall(SYS_pidfd_open, task->init, 0);
	pid_t child = -1;
	errno = ESRCH;
	if ((task->init == 0 || (process_facts(task->init, &facts) == 0 && facts.inside == 1 && facts.depth > 0 &&
	                         setns(init, CLONE_NEWPID) == 0)) &&
	    pipe(ready) == 0)
		child = (pid_t)syscall(SYS_clone3, &args, sizeof args);
	if (child == 0)
		become_stand_in(init, task->type == TASK_HOLD_FOREIGN ? NOBODY : user, ready[1]);
	int error = errno;
	close(ready[1]);
	while (child > 0 && read_some(ready[0], &(char){ 0 }, 1) > 0)
		;
	close(ready[0]);
	close(init);
	errno = error;
	return child;
}

/* The user can change the descriptors of her stand-ins, so root opens nothing but a pipe. */
static int open_pipe_of(uint32_t pid, int fd, int access)
{
	char path[48];
	struct statfs state;
	snprintf(path, sizeof path, "/proc/%u/fd/%d", pid, fd);
	int file = open(path, O_PATH);
	snprintf(path, sizeof path, "/proc/self/fd/%d", file);
	int opened = fstatfs(file, &state) == 0 && state.f_type == PIPEFS_MAGIC ? open(path, access | O_NONBLOCK) : -1;
	close(file);
	return opened;
}

static int is_users(uint32_t pid)
{
	struct process_facts facts;
	return process_facts(pid, &facts) == 0 && facts.uid == user;
}

/* A process that a capture has just turned into one may not have its pipes yet. */
static int is_stand_in(uint32_t pid)
{
	char path[32], own[PATH_MAX] = "", other[PATH_MAX] = "";
	snprintf(path, sizeof path, "/proc/%u/exe", pid);
	if (!is_users(pid) || readlink("/proc/self/exe", own, sizeof own - 1) < 0 ||
	    readlink(path, other, sizeof other - 1) < 0 || strcmp(own, other) != 0)
		return 0;
	int orders = -1;
	for (int waited = 0;
	     waited < TIMEOUT_MS && is_users(pid) && (orders = open_pipe_of(pid, FD_ORDERS, O_WRONLY)) < 0; waited++)
		pause_ms(1);
	return close(orders) == 0;
}

static void hold(const struct task *task)
{
	pid_t pid = create(task);
	struct outcome outcome = { pid < 0 ? errno : 0, pid > 0, pid < 0 ? task->pid : (uint32_t)pid };
	if (outcome.error == EEXIST && task->init == 0 && is_stand_in(task->pid))
		outcome.error = 0;
	int orders = outcome.error != 0 ? -1 : open_pipe_of(outcome.pid, FD_ORDERS, O_WRONLY);
	int signals = outcome.error != 0 ? -1 : open_pipe_of(outcome.pid, FD_SIGNALS, O_RDONLY);
	if (outcome.error == 0 && (orders < 0 || signals < 0))
		outcome.error = ESRCH;
	control_send(STDIN_FILENO, &outcome, sizeof outcome, orders);
	control_send(STDIN_FILENO, &outcome, sizeof outcome, signals);
}

static void send_signals(int process, const struct task *task)
{
	for (int number = 1; number <= 64; number++)
		if ((task->signals & signal_bit(number)) && is_users(task->pid))
			syscall(SYS_pidfd_send_signal, process, number, NULL, 0);
}

/* A stand-in without holders would exit by itself, but not while it is stopped. */
static void release(int process, const struct task *task)
{
	struct pollfd orders = { open_pipe_of(task->pid, FD_ORDERS, O_RDONLY), 0, 0 };
	if (orders.fd >= 0 && poll(&orders, 1, 0) == 0)
		send_signals(process, task);
	else if (orders.fd < 0 || syscall(SYS_pidfd_send_signal, process, SIGKILL, NULL, 0) == 0)
		poll(&(struct pollfd){ process, POLLIN, 0 }, process >= 0, process < 0 ? 0 : TIMEOUT_MS);
	close(orders.fd);
}

void maker_serve(char **args)
{
	struct task task;
	user = number_of(args[0], UINT_MAX - 1);
	signal(SIGCHLD, SIG_IGN);
	while (read_some(STDIN_FILENO, &task, sizeof task) == sizeof task) {
		if (task.type == TASK_HOLD || task.type == TASK_HOLD_FOREIGN) {
			hold(&task);
			continue;
		}
		int process = (int)syscall(SYS_pidfd_open, task.pid, 0);
		if (task.type == TASK_RELEASE)
			release(process, &task);
		else if (task.type == TASK_SIGNAL)
			send_signals(process, &task);
		else if (is_users(task.pid))
			syscall(SYS_tgkill, task.pid, task.pid, SIGCONT);
		close(process);
		write_all(STDIN_FILENO, "", 1);
	}
}

void maker_start(const char *uid)
{
	channel = start_helper("stand-in-maker", uid);
}

static void receive(void *answer, size_t length, int *fd)
{
	while (poll(&(struct pollfd){ channel, POLLIN, 0 }, 1, -1) < 0)
		;
	if (!control_receive(channel, answer, length, fd))
		die("the process that makes stand-ins has ended");
}

static void ask(struct task task, void *answer, size_t length, int *fd)
{
	write_all(channel, &task, sizeof task);
	receive(answer, length, fd);
}

int maker_hold(uint32_t init, uint32_t pid, int is_foreign, struct hold *hold)
{
	struct outcome outcome;
	ask((struct task){ is_foreign ? TASK_HOLD_FOREIGN : TASK_HOLD, init, pid, 0 }, &outcome, sizeof outcome,
	    &hold->orders);
	receive(&outcome, sizeof outcome, &hold->signals);
	hold->pid = outcome.pid;
	hold->is_new = outcome.is_new;
	if (outcome.error == 0 && hold->orders >= 0 && hold->signals >= 0)
		return 0;
	close(hold->orders);
	close(hold->signals);
	hold->orders = hold->signals = -1;
	return outcome.error != 0 ? outcome.error : EMFILE;
}

void maker_release(const struct hold *hold, uint64_t signals)
{
	close(hold->orders);
	close(hold->signals);
	ask((struct task){ TASK_RELEASE, 0, hold->pid, signals }, &(char){ 0 }, 1, &(int){ 0 });
}

void maker_signal(uint32_t pid, uint64_t signals)
{
	ask((struct task){ TASK_SIGNAL, 0, pid, signals }, &(char){ 0 }, 1, &(int){ 0 });
}

void maker_continue(const struct hold *hold)
{
	ask((struct task){ TASK_CONTINUE, 0, hold->pid, 0 }, &(char){ 0 }, 1, &(int){ 0 });
}
