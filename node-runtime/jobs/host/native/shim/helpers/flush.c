/* Implements `shim flush`. */
#define _GNU_SOURCE
#include "flush.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int flush_directories(char **directories)
{
	int failed = 0;
	for (; *directories != NULL; directories++) {
		int top = open(*directories, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		if (top < 0 || syncfs(top) < 0) {
			printf("%d %s\n", errno, strerror(errno));
			failed = 1;
		}
		if (top >= 0)
			close(top);
	}
	return failed;
}
