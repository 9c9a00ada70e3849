/* Answers fanotify's permission events. No open is ever refused. */
#define _GNU_SOURCE
#include "opens.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/io.h"
#include "native/log-gate-calls.h"
#include "writers.h"

enum { MAX_HELD = 4096 };

static struct held_open {
	int fd;
	struct file_id log;
	uint64_t ticket;
	long long deadline;
} held[MAX_HELD];
static int held_count;

static void allow(int group, int fd)
{
	write_all(group, &(struct fanotify_response){ fd, FAN_ALLOW }, sizeof(struct fanotify_response));
	close(fd);
}

static int has_line(pid_t pid, const char *file, const char *pattern)
{
	char path[48], line[512];
	int found = 0;
	snprintf(path, sizeof path, "/proc/%d/%s", pid, file);
	FILE *lines = fopen(path, "re");
	while (lines != NULL && !found && fgets(line, sizeof line, lines) != NULL)
		found = fnmatch(pattern, line, 0) == 0;
	if (lines != NULL)
		fclose(lines);
	return found;
}

/* A homefs server opens the files of all jobs except those that stay at home. */
static int acts_for_job(pid_t pid)
{
	return has_line(pid, "comm", "homefs\n") || has_line(pid, "cgroup", "0::*/plumpos-jobs/*");
}

void opens_take(int group, int max_fd)
{
	struct fanotify_event_metadata event;
	struct stat state;
	if (read(group, &event, sizeof event) != sizeof event || event.fd < 0)
		return;
	if (held_count == MAX_HELD || event.fd > max_fd || !acts_for_job(event.pid) || fstat(event.fd, &state) < 0) {
		allow(group, event.fd);
		return;
	}
	struct file_id log = { state.st_dev, state.st_ino };
	long long deadline = monotonic_ms() + LOG_GATE_TIMEOUT_MS;
	held[held_count++] = (struct held_open){ event.fd, log, writers_ask(log), deadline };
}

int opens_release(int group)
{
	int kept = 0;
	for (int i = 0; i < held_count; i++) {
		if (writers_have_answered(held[i].log, held[i].ticket, time_until(held[i].deadline) == 0))
			allow(group, held[i].fd);
		else
			held[kept++] = held[i];
	}
	held_count = kept;
	return kept == 0 ? -1 : (int)time_until(held[0].deadline);
}
