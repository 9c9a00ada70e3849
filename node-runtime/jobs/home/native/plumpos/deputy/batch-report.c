/* The deputy's side of the socket to its batch. */
#define _GNU_SOURCE
#include "batch-report.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"

static int batch = -1;

int batch_report_open(void)
{
	const char *text = getenv(BATCH_REPORT_VARIABLE);
	if (text == NULL)
		return 0;
	int fd = (int)read_number(text, 255);
	unsetenv(BATCH_REPORT_VARIABLE);
	if (fd > STDERR_FILENO && fcntl(fd, F_SETFD, FD_CLOEXEC) == 0)
		batch = fd;
	return batch >= 0;
}

int batch_report_text(const char *name, const char *text)
{
	char line[512];
	int length = snprintf(line, sizeof line, "%.32s %.400s\n", name, text);
	return batch >= 0 && send(batch, line, (size_t)length, MSG_NOSIGNAL) > 0;
}

void batch_report(const char *name, int value)
{
	char text[16];
	snprintf(text, sizeof text, "%d", value);
	batch_report_text(name, text);
}

int batch_await_confirmation(void)
{
	static int is_confirmed;
	char byte;
	if (!is_confirmed && batch_report_text("confirm", "1"))
		is_confirmed = read_some(batch, &byte, 1) == 1;
	return is_confirmed;
}

void batch_report_failure(const char *text)
{
	if (text != NULL && strncmp(text, HOME_LEFT, strlen(HOME_LEFT)) == 0)
		batch_report("home-gone", 1);
}

void batch_report_close(void)
{
	if (batch >= 0)
		close(batch);
	batch = -1;
}
