/*
 * Examines paths at home in child processes. A thread that waited for a FUSE mount could not be killed, and would keep
 * the server's locks. There is one child for each probe that is under way, and all of them end with the server.
 */
#define _GNU_SOURCE
#include "probes.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../process.h"
#include "../file-state.h"
#include "native/clock.h"
#include "native/io.h"

enum { MAX_PROBES = 256 };

int probes_fd = -1;
static int children_fd = -1;
static unsigned child_count, probe_count;
static struct list probes;

static enum finding_kind list_names(int directory, struct finding *finding)
{
	static uint64_t records[1024];
	int fd = openat(directory, ".", O_RDONLY | O_DIRECTORY);
	long length;
	/* Landlock can refuse what a plain program may do. */
	if (fd < 0)
		return (finding->error = faccessat(directory, ".", R_OK, 0) < 0 ? errno : 0) ? FOUND_ERROR
		                                                                             : FOUND_CONTENTS;
	while ((length = syscall(SYS_getdents64, fd, records, sizeof records)) > 0)
		for (char *at = (char *)records; at < (char *)records + length;) {
			const struct directory_record *record = (const void *)at;
			size_t bytes = strlen(record->name) + 1;
			at += record->length;
			if (strcmp(record->name, ".") == 0 || strcmp(record->name, "..") == 0)
				continue;
			if (finding->length + bytes > sizeof finding->names)
				return FOUND_CONTENTS;
			memcpy(finding->names + finding->length, record->name, bytes);
			finding->length += bytes;
		}
	return length < 0 ? FOUND_CONTENTS : FOUND_DIRECTORY;
}

/* O_DIRECTORY makes an automounter mount the directory. The job follows links itself, among its own mounts. */
static enum finding_kind examine(const struct question *question, struct finding *finding)
{
	struct open_how how = { O_PATH | O_NOFOLLOW | (question->lists ? O_DIRECTORY : 0),
		                .resolve = RESOLVE_NO_SYMLINKS };
	struct file_state state;
	int fd = (int)syscall(SYS_openat2, AT_FDCWD, question->path, &how, sizeof how);
	if (fd < 0 || file_state_at(fd, "", &state) < 0) {
		finding->error = errno;
		return FOUND_ERROR;
	}
	finding->attributes = state.attributes;
	if (S_ISDIR(state.identity.type))
		return question->lists ? list_names(fd, finding) : FOUND_DIRECTORY;
	ssize_t length = S_ISLNK(state.identity.type) ? readlinkat(fd, "", finding->names, sizeof finding->names) : -1;
	return length > 0 && (size_t)length < sizeof finding->names ? FOUND_LINK : FOUND_CONTENTS;
}

static _Noreturn void answer_questions(void)
{
	static struct question question;
	while (read_some(STDIN_FILENO, &question, sizeof question) > 0) {
		struct finding finding = { .id = question.id };
		finding.kind = examine(&question, &finding);
		syscall(CLOSE_RANGE, STDIN_FILENO + 1, ~0U, 0);
		write_all(STDIN_FILENO, &finding, sizeof finding);
	}
	_exit(0);
}

/* Returns once the child has closed its copies of the server's descriptors, which would keep locks and FIFOs open. */
static void start_child(void)
{
	int ends[2];
	if (pipe2(ends, O_CLOEXEC) < 0)
		return;
	pid_t child = fork();
	if (child == 0) {
		dup2(children_fd, STDIN_FILENO);
		dup2(ends[1], STDOUT_FILENO);
		syscall(CLOSE_RANGE, STDOUT_FILENO + 1, ~0U, 0);
		close(STDOUT_FILENO);
		answer_questions();
	}
	child_count += child > 0;
	close(ends[1]);
	read_some(ends[0], &(char){ 0 }, 1);
	close(ends[0]);
}

static void finish(struct probe *probe, const struct finding *finding)
{
	if (probe->finish != NULL)
		probe->finish(probe, finding);
	probe->finish = NULL;
}

static int hangs(const char *mount)
{
	LIST_EACH (link, &probes) {
		const struct probe *probe = LIST_ITEM(link, struct probe, link);
		if (probe->finish == NULL && strcmp(probe->mount, mount) == 0)
			return 1;
	}
	return 0;
}

static int ask(struct question *question)
{
	static uint32_t last_id;
	int ends[2];
	if (probes_fd < 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0) {
		probes_fd = ends[0];
		children_fd = ends[1];
	}
	while (waitpid(-1, NULL, WNOHANG) > 0)
		child_count--;
	if (child_count <= probe_count)
		start_child();
	question->id = ++last_id;
	size_t length = offsetof(struct question, path) + strlen(question->path) + 1;
	return send(probes_fd, question, length, MSG_DONTWAIT) > 0;
}

void probes_add(struct probe *probe)
{
	if (probe_count < MAX_PROBES && !hangs(probe->mount) && ask(&probe->question)) {
		probe_count++;
		return list_add(&probes, &probe->link);
	}
	finish(probe, &(struct finding){ .kind = FOUND_NO_ANSWER });
	free(probe);
}

static void take_answer(const struct finding *finding)
{
	LIST_EACH (link, &probes) {
		struct probe *probe = LIST_ITEM(link, struct probe, link);
		if (probe->question.id != finding->id)
			continue;
		finish(probe, finding);
		list_remove(link);
		probe_count--;
		return free(probe);
	}
}

long probes_collect(void)
{
	struct finding finding;
	long timeout_ms = -1;
	while (probe_count > 0 && recv(probes_fd, &finding, sizeof finding, MSG_DONTWAIT) == sizeof finding)
		take_answer(&finding);
	LIST_EACH (link, &probes) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it does not see that a freed probe has left the list. */
		struct probe *probe = LIST_ITEM(link, struct probe, link);
		if (time_until(probe->deadline) == 0)
			finish(probe, &(struct finding){ .kind = FOUND_NO_ANSWER });
		else
			timeout_ms = earlier(timeout_ms, time_until(probe->deadline));
	}
	return timeout_ms;
}
