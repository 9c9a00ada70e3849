/* Tells the jobs apart that share a client. */
#define _GNU_SOURCE
#include "task-job.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"

/* A job's cgroup is named ID-GENERATION. */
uint32_t job_of(uint32_t pid)
{
	char path[32], text[4096] = "\n";
	snprintf(path, sizeof path, "/proc/%u/cgroup", pid);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *line = read_some(fd, text + 1, sizeof text - 2) < 0 ? NULL : strstr(text, "\n0::/");
	close(fd);
	return line == NULL ? 0 : (uint32_t)strtoul(strrchr(line, '/') + 1, NULL, 16);
}
