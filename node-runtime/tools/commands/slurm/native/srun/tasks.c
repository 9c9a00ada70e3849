/* The processes of a step. */
#define _GNU_SOURCE
#include "tasks.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "mpi/mpi.h"
#include "mpi/world.h"
#include "relay.h"
#include "report.h"
#include "task-files.h"
#include "variables.h"

struct task {
	pid_t pid; /* 0 unless it runs */
	int fds[3];
};

static struct task *tasks;
static int task_count, has_groups;
/* The caller's limit, which the tasks get back. srun itself needs up to seven descriptors for each. */
static struct rlimit open_files;

/* As in Slurm, the status of a task that cannot be executed is the errno. */
static _Noreturn void execute(char **command, const char *search)
{
	char **env = environ, *path = NULL, *only_path[] = { NULL, NULL };
	/* The program is searched in srun's own PATH, whatever --export leaves, and then in the working directory. */
	if (asprintf(&path, "PATH=%s:.", search) < 0)
		fail("there is not enough memory");
	only_path[0] = path;
	environ = only_path;
	execvpe(command[0], command, env);
	int error = errno;
	report_error("execve(): %s: %s", command[0], strerror(error));
	_exit(error);
}

static _Noreturn void become_task(const struct options *options, int rank, pid_t parent, const char *search)
{
	sigset_t none;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(1);
	if (has_groups)
		setpgid(0, 0);
	for (int fd = 0; fd < 3; fd++)
		dup2(tasks[rank].fds[fd], fd);
	if (options->directory != NULL && chdir(options->directory) < 0)
		fail("couldn't chdir to `%s': %s", options->directory, strerror(errno));
	variables_for_task(rank);
	setrlimit(RLIMIT_NOFILE, &open_files);
	for (int number = 1; number < SIGRTMIN; number++)
		signal(number, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execute(options->command, search);
}

static void start_task(const struct options *options, int rank, const char *search)
{
	struct task *task = &tasks[rank];
	int files[3];
	pid_t parent = getpid();
	memcpy(files, task->fds, sizeof files);
	relay_connect(rank, task->fds);
	int mpi_fd = mpi_connect(rank);
	task->pid = fork();
	if (task->pid < 0)
		refuse("Unable to start task %d: %s", rank, strerror(errno));
	if (task->pid == 0)
		become_task(options, rank, parent, search);
	if (mpi_fd >= 0)
		close(mpi_fd);
	if (has_groups)
		setpgid(task->pid, task->pid);
	for (int fd = 0; fd < 3; fd++)
		if (task->fds[fd] != files[fd])
			close(task->fds[fd]);
}

void tasks_start(const struct options *options, const struct step_record *step)
{
	const char *path = getenv("PATH");
	char *search = strdup(path == NULL ? "/usr/local/bin:/usr/bin:/bin" : path);
	if (search == NULL)
		fail("there is not enough memory");
	getrlimit(RLIMIT_NOFILE, &open_files);
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){ open_files.rlim_max, open_files.rlim_max });
	task_count = step->tasks;
	tasks = allocate(task_count, sizeof *tasks);
	has_groups = !isatty(STDIN_FILENO) && !isatty(STDERR_FILENO);
	/* Tasks may share a file, so none may be truncated after the first task has started. */
	for (int rank = 0; rank < task_count; rank++)
		task_files_open(options, step->id, rank, tasks[rank].fds);
	variables_for_step(options, step);
	mpi_open(options, step->cpus);
	for (int rank = 0; rank < task_count; rank++)
		start_task(options, rank, search);
	free(search);
}

static void take_result(struct step_record *step, int rank, int status)
{
	const char *host = getenv("SLURMD_NODENAME");
	int number = WIFSIGNALED(status) ? WTERMSIG(status) : 0, code = number == 0 ? WEXITSTATUS(status) : 0;
	if (number != 0)
		report_error("%s: task %d: %s", host == NULL ? "" : host, rank, strsignal(number));
	else if (code != 0)
		report_error("%s: task %d: Exited with exit code %d", host == NULL ? "" : host, rank, code);
	if ((number == 0 ? code : 128 + number) > (step->signal == 0 ? step->status : 128 + step->signal)) {
		step->status = code;
		step->signal = number;
	}
}

int tasks_reap(struct step_record *step)
{
	int running = 0;
	for (int rank = 0, status; rank < task_count; rank++) {
		if (tasks[rank].pid > 0 && waitpid(tasks[rank].pid, &status, WNOHANG) > 0) {
			tasks[rank].pid = 0;
			world_note_exit(rank);
			take_result(step, rank, status);
		}
		running += tasks[rank].pid > 0;
	}
	return running;
}

void tasks_signal(int number, int is_from_terminal)
{
	for (int rank = 0; rank < task_count; rank++)
		if (tasks[rank].pid > 0 && (has_groups || !is_from_terminal))
			kill(has_groups ? -tasks[rank].pid : tasks[rank].pid, number);
}
