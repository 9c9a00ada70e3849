/* Reads what /proc says about other processes of the job. */
#include "processes.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "native/process-stat.h"
#include "report.h"

enum { MAX_PROC_BYTES = 64 << 20 };

char *read_process_file(const char *directory, const char *file, size_t *length)
{
	char path[64];
	snprintf(path, sizeof path, "%s/%s", directory, file);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *text = fd < 0 ? NULL : read_whole(fd, MAX_PROC_BYTES, length);
	if (fd >= 0)
		close(fd);
	if (text == NULL)
		*length = 0;
	return text == NULL ? allocate(1, 1) : text;
}

static long parent_of(const char *directory)
{
	size_t length;
	char *line = read_process_file(directory, "stat", &length);
	long parent = (long)stat_number(line, STAT_PARENT);
	free(line);
	return parent;
}

void inherit_variable(const char *name)
{
	char directory[32];
	size_t length, name_length = strlen(name);
	for (long pid = getppid(); pid > 1 && getenv(name) == NULL; pid = parent_of(directory)) {
		snprintf(directory, sizeof directory, "/proc/%ld", pid);
		char *variables = read_process_file(directory, "environ", &length);
		for (const char *at = variables; at < variables + length; at += strlen(at) + 1)
			if (strncmp(at, name, name_length) == 0 && at[name_length] == '=')
				setenv(name, at + name_length + 1, 0);
		free(variables);
	}
}
