/* The answering process reads no file of the job. Its children do, without capabilities. */
#define _GNU_SOURCE
#include "opens.h"

#include <errno.h>
#include <limits.h>
#include <linux/openat2.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "native/io.h"
#include "native/watched-open.h"
#include "request.h"
#include "scans.h"
#include "threads.h"

enum {
	EVENTS = FAN_OPEN_PERM | FAN_OPEN_EXEC_PERM,
	MARK_EVICTABLE = 0x200,
	MAX_LOADER_BYTES = 1 << 20,
	MAX_YIELDS = 3
};
enum { MAX_DESCRIPTORS = 2 * MAX_PROCESSES, MAX_MOUNTS_BYTES = 16 << 20 };

pid_t opens_server;

static int group = -1, lifeline[2] = { -1, -1 };
static pid_t guard;

/* The children by the descriptor of their event. `process` is set for an exec. */
static struct examiner {
	pid_t pid, process;
} examiners[MAX_DESCRIPTORS];
enum verdict { ALLOWS = 0, STARTS = 64, STARTS_WITH_LZCNT };

/* The processes whose new program needs the guard. While there is one, no file is ignored. */
static struct start {
	pid_t process;
	int flags;
} starts[MAX_DESCRIPTORS];
static int start_count;

/* The kernel writes a space, a tab, a newline and a backslash as a backslash with three octal digits. */
static void unescape(char *text)
{
	for (char *to = text; (*to++ = *text) != 0; text++)
		if (*text == '\\' && strspn(text + 1, "01234567") >= 3) {
			to[-1] = (char)((text[1] & 3) << 6 | (text[2] & 7) << 3 | (text[3] & 7));
			text += 3;
		}
}

/*
 * The line is `SOURCE POINT TYPE OPTIONS …`. The job's own /dev has no regular file but the shim. A mount that cannot
 * be reached needs no mark.
 */
static void watch_mount(int root, char *line)
{
	struct open_how how = { .flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_SYMLINKS };
	char path[32], *point = cut_at(line, ' '), *rest = point == NULL ? NULL : cut_at(point, ' ');
	if (rest == NULL || strstr(rest, ",noexec") != NULL || strncmp(rest, "proc ", 5) == 0 ||
	    strncmp(point, "/proc/", 6) == 0 || strcmp(point, "/dev") == 0)
		return;
	unescape(point);
	int fd = (int)syscall(SYS_openat2, root, point, &how, sizeof how);
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	if (fd >= 0 ? fanotify_mark(group, FAN_MARK_ADD | FAN_MARK_MOUNT, EVENTS, AT_FDCWD, path) < 0
	            : errno != ENOENT && errno != EACCES && errno != ENOTDIR)
		fail(point);
	close(fd);
}

void opens_start(void)
{
	if (request.watched == 0)
		return;
	group = fanotify_init(FAN_CLASS_CONTENT | FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_TID | FAN_UNLIMITED_QUEUE |
	                              FAN_UNLIMITED_MARKS,
	                      WATCHED_OPEN_FLAGS | O_LARGEFILE | O_CLOEXEC);
	if (group < 0)
		fail("fanotify (the kernel needs CONFIG_FANOTIFY_ACCESS_PERMISSIONS)");
}

void opens_watch(pid_t pid)
{
	char path[64];
	size_t length;
	snprintf(path, sizeof path, "/proc/%d/root", pid);
	int root = open(path, O_PATH | O_CLOEXEC);
	snprintf(path, sizeof path, "/proc/%d/mounts", pid);
	int list = open(path, O_RDONLY | O_CLOEXEC);
	char *text = root < 0 || list < 0 ? NULL : read_whole(list, MAX_MOUNTS_BYTES, &length);
	if (text == NULL)
		fail("mounts");
	for (char *line = text, *next; (next = cut_at(line, '\n')) != NULL; line = next)
		watch_mount(root, line);
	free(text);
	close(list);
	close(root);
}

/* When one end of the pipe is closed, the kernel signals the owner of the other end. */
void opens_end_job_with_guard(pid_t init)
{
	if (lifeline[0] < 0 && pipe2(lifeline, O_CLOEXEC) < 0)
		fail("pipe");
	for (int end = 0; end < 2; end++)
		if (fcntl(lifeline[end], F_SETOWN, init) < 0 || fcntl(lifeline[end], F_SETFL, O_ASYNC) < 0)
			fail("pipe");
}

uint64_t opens_enough(void)
{
	return request.watched & SILENT ? 0 : request.watched;
}

int has_other_math(const struct code *code)
{
	return (code->flags & CODE_STATIC) && (code->own & BIT(FMA)) && (request.watched & BIT(LIBM));
}

static int needs_guard(const struct code *code)
{
	return (code->own & request.watched) || has_other_math(code);
}

static int may_need_level(int fd)
{
	return (request.watched & ISA_LEVELS) && (scan_recall_level(fd) & request.watched);
}

/* This spares most starts of a user's program the fork and a real open. */
static int is_known_harmless(int fd, const char *path)
{
	struct code code;
	return !is_glibc(path) && !is_leak_checker(path) && scan_recall(fd, &code) && !needs_guard(&code) &&
	       !may_need_level(fd);
}

/* Returns the flags for the guard, or -1 if the file needs none. */
static int judge(const char *link, const char *path, pid_t tid, struct code *code)
{
	if (is_glibc(path))
		return request.watched & math_library(path) ? LOADS_MATH : -1;
	if (is_leak_checker(path))
		return thread_status(tid, "TracerPid:", 10) == (uint64_t)guard ? 0 : -1;
	/* Without O_CLOEXEC, this open does not look like one of ld.so. */
	if (scan_file(open(link, O_RDONLY), opens_enough(), code) < 0 || !needs_guard(code))
		return -1;
	return (code->own & request.watched & BIT(LZCNT)) && !(code->own & BIT(CPUID)) ? LOADS_LZCNT : 0;
}

/*
 * Before Linux 6.8, and for the interpreter of a script, a seize waits until the exec is nearly complete. The thread
 * must then go on without an answer, and a SIGSTOP keeps its program from running.
 */
static void ask_guard(pid_t tid, int flags)
{
	siginfo_t stop = { .si_code = SI_QUEUE, .si_value.sival_int = OWN_STOP };
	pid_t process = (pid_t)thread_status(tid, "Tgid:", 10);
	sigset_t answer;
	sigemptyset(&answer);
	sigaddset(&answer, SIGUSR1);
	while (sigqueue(guard, LOAD_SIGNAL, (union sigval){ .sival_int = tid | flags }) < 0)
		usleep(1000);
	for (int waits = 0; waits < 2; waits = (flags & LOADS_IN_EXEC) && *threads_seizing == process ? waits + 1 : 0)
		if (sigtimedwait(&answer, NULL, &(struct timespec){ .tv_nsec = EXEC_WAIT_MS * 1000000L }) > 0)
			return;
	syscall(SYS_rt_tgsigqueueinfo, process, tid, SIGSTOP, &stop);
}

/*
 * Returns the exit status of a child. The guard attaches to a dynamic program when ld.so opens its first file. It holds
 * a marked one in its exec, before ld.so has seen this CPU.
 */
static int examine(int fd, int is_trusted, const char *link, const char *path, pid_t tid, int is_exec, int earlier)
{
	struct code code = { 0 };
	int is_marked = (request.watched & ISA_LEVELS) && (scan_level(fd) & request.watched);
	int flags = judge(is_trusted && !is_marked ? "" : link, path, tid, &code);
	if (is_marked && flags < 0 && !(code.flags & CODE_STATIC))
		flags = 0;
	if (flags >= 0 && !is_marked && is_exec && (code.flags & CODE_USES_GLIBC_LOADER))
		return flags & LOADS_LZCNT ? STARTS_WITH_LZCNT : STARTS;
	if (flags >= 0 || earlier != 0)
		ask_guard(tid, (flags < 0 ? 0 : flags) | earlier | (is_exec ? LOADS_PROGRAM | LOADS_IN_EXEC : 0));
	return ALLOWS;
}

static int is_loader_itself(pid_t tid)
{
	char link[32], path[PATH_MAX] = "";
	snprintf(link, sizeof link, "/proc/%d/exe", tid);
	return readlink(link, path, sizeof path - 1) > 0 && is_named(path, LOADER_NAME);
}

/* The text is `NUMBER ARGUMENT… STACK PC`. A static program has no loader, so the file's name must tell. */
static int is_opened_by_loader(pid_t tid, const char *path)
{
	const char *text;
	uint64_t number, first, second, third;
	/* The thread may not have gone to sleep yet, and a CPU limit can delay that. */
	for (int attempt = 0; *(text = tracee_file(tid, "syscall")) == 'r'; attempt++)
		attempt < MAX_YIELDS ? sched_yield() : usleep(100);
	if (sscanf(text, "%lu %lx %lx %lx", &number, &first, &second, &third) != 4 ||
	    (number != SYS_open && number != SYS_openat) ||
	    ((number == SYS_open ? second : third) & ~(uint64_t)0100000) != (O_RDONLY | O_CLOEXEC))
		return 0;
	uint64_t at = strtoull(strrchr(text, ' '), NULL, 16), loader = process_auxiliary(tid, AT_BASE);
	return loader == 0 ? strstr(path, ".so") != NULL || is_loader_itself(tid) : at - loader < MAX_LOADER_BYTES;
}

static void answer(int fd, uint32_t response)
{
	write(group, &(struct fanotify_response){ fd, response }, sizeof(struct fanotify_response));
	close(fd);
}

/* Returns the flags of the thread's start if ld.so is opening the file for it, and otherwise 0. */
static int take_start(pid_t tid, const char *path)
{
	int flags = 0;
	for (int i = start_count - 1; i >= 0; i--) {
		int is_taken = starts[i].process == tid && is_opened_by_loader(tid, path);
		flags |= is_taken ? starts[i].flags : 0;
		if (is_taken || kill(starts[i].process, 0) < 0)
			starts[i] = starts[--start_count];
	}
	return flags;
}

static void on_open(int fd, pid_t tid, int is_exec)
{
	const unsigned ignore = FAN_MARK_ADD | FAN_MARK_IGNORED_MASK | FAN_MARK_IGNORED_SURV_MODIFY;
	char link[32], path[PATH_MAX];
	struct stat file;
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t length = readlink(link, path, sizeof path - 1);
	path[length < 0 ? 0 : length] = 0;
	int earlier = take_start(tid, path);
	int is_trusted = !(request.watched & math_library(path)) && !is_leak_checker(path) &&
	                 is_distribution(path, 0) && fstat(fd, &file) == 0 && file.st_uid == 0;
	int is_harmless =
		is_trusted && !(((file.st_mode & S_IXUSR) || strstr(path, ".so") != NULL) && may_need_level(fd));
	if (is_harmless && start_count == 0 && fanotify_mark(group, ignore | MARK_EVICTABLE, EVENTS, fd, NULL) < 0 &&
	    errno == EINVAL)
		fanotify_mark(group, ignore, EVENTS, fd, NULL);
	if (earlier == 0 &&
	    (is_harmless || !(is_exec || is_opened_by_loader(tid, path)) || is_known_harmless(fd, path)))
		return answer(fd, FAN_ALLOW);
	pid_t child = fd < MAX_DESCRIPTORS ? fork_unprivileged() : -1;
	if (child == 0)
		_exit(examine(fd, is_trusted, link, path, tid, is_exec, earlier));
	if (child < 0)
		return answer(fd, FAN_DENY);
	examiners[fd] = (struct examiner){ child, is_exec ? (pid_t)thread_status(tid, "Tgid:", 10) : 0 };
}

/* The kernel identifies an event by its descriptor, so that stays open until the child has ended. */
static void finish(int fd, int status)
{
	int verdict = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
	int is_start = (verdict == STARTS || verdict == STARTS_WITH_LZCNT) && start_count < MAX_DESCRIPTORS &&
	               examiners[fd].process > 0 && fanotify_mark(group, FAN_MARK_FLUSH, 0, AT_FDCWD, NULL) == 0;
	if (is_start)
		starts[start_count++] =
			(struct start){ examiners[fd].process, LOADS_PROGRAM | (verdict == STARTS ? 0 : LOADS_LZCNT) };
	examiners[fd].pid = 0;
	answer(fd, verdict == ALLOWS || is_start ? FAN_ALLOW : FAN_DENY);
}

static void finish_examiners(void)
{
	int status;
	for (pid_t child; (child = waitpid(-1, &status, WNOHANG)) > 0;)
		for (int fd = 0; fd < MAX_DESCRIPTORS; fd++)
			if (examiners[fd].pid == child) {
				finish(fd, status);
				break;
			}
}

void opens_serve(void)
{
	struct fanotify_event_metadata event;
	sigset_t children;
	guard = getpid();
	threads_seizing = shared_memory(sizeof *threads_seizing);
	if ((opens_server = fork()) < 0)
		fail("fork");
	if (opens_server > 0)
		return;
	/* The guard's pipe must close when the guard dies. */
	for (int end = 0; end < 2; end++)
		close(lifeline[end]);
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != guard)
		_exit(1);
	dup2(STDIN_FILENO, STDOUT_FILENO);
	dup2(STDIN_FILENO, STDERR_FILENO);
	sigemptyset(&children);
	sigaddset(&children, SIGCHLD);
	struct pollfd fds[] = { { group, POLLIN, 0 }, { signalfd(-1, &children, SFD_CLOEXEC), POLLIN, 0 } };
	for (;;) {
		poll(fds, 2, -1);
		if (fds[0].revents != 0 && read(group, &event, sizeof event) == sizeof event && event.fd >= 0)
			on_open(event.fd, event.pid, (event.mask & FAN_OPEN_EXEC_PERM) != 0);
		if (fds[1].revents != 0 &&
		    read(fds[1].fd, &(struct signalfd_siginfo){ 0 }, sizeof(struct signalfd_siginfo)) > 0)
			finish_examiners();
	}
}
