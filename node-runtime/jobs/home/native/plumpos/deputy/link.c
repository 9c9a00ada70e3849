/* Connects the deputy to the relay, and reconnects with exponential backoff. */
#define _GNU_SOURCE
#include "link.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/io.h"
#include "native/records.h"
#include "native/unix.h"
#include "batch-report.h"
#include "inner.h"
#include "../io/local.h"
#include "../io/warnings.h"

enum { INITIAL_RETRY_MS = 50, MAX_RETRY_MS = 1000 };

void link_drop(struct link *link)
{
	stream_open(&link->stream, -1);
	if (link->answered || link->delay_ms == 0)
		link->delay_ms = INITIAL_RETRY_MS;
	link->retry_at = monotonic_ms() + link->delay_ms;
	link->delay_ms = 2 * link->delay_ms < MAX_RETRY_MS ? 2 * link->delay_ms : MAX_RETRY_MS;
	link->answered = 0;
}

void link_connect(struct link *link, const struct job *job)
{
	char line[128];
	if (link->stream.fd >= 0 || monotonic_ms() < link->retry_at)
		return;
	int length = snprintf(line, sizeof line, "%s %s\n", job->id, job->token);
	int fd = unix_connect(inner_relay_socket(), 0);
	stream_open(&link->stream, fd);
	link->length = 0;
	if (fd < 0 || write_all(fd, line, (size_t)length) < 0 || fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
		link_drop(link);
}

static int report_job_over(struct link *link)
{
	link->line[strcspn(link->line, "\n")] = 0;
	char *text = cut_at(link->line, ' ');
	long status = read_number(link->line + 1, 255);
	/* A job that was stopped at a checkpoint goes on writing to its file when it is resumed. */
	int is_silent = status == STOPPED_STATUS && local_is_kind(STDERR_FILENO, S_IFREG);
	batch_report_failure(text);
	warnings_seek_end();
	if (text != NULL && *text != 0 && !is_silent)
		fprintf(stderr, "plumpos run: %s%s", text, warnings_line_end());
	return status < 1 ? -125 : (int)-status;
}

/* A restarted agent repeats its warning. */
static void report_warning(struct link *link)
{
	static char last[sizeof link->line];
	link->line[strcspn(link->line, "\n")] = 0;
	if (strcmp(last, link->line) != 0)
		warnings_raise(link->line + 1);
	memcpy(last, link->line, sizeof last);
}

int link_answer(struct link *link)
{
	while (link->length + 1 < sizeof link->line) {
		ssize_t n = read_some(link->stream.fd, link->line + link->length, 1);
		if (n < 0 && errno == EAGAIN)
			return 0;
		if (n <= 0 || link->line[link->length++] == '\n')
			break;
	}
	link->line[link->length] = 0;
	if (strcmp(link->line, "+\n") == 0) {
		link->answered = 1;
		return 1;
	}
	if (link->line[0] == '-' && strchr(link->line, '\n') != NULL)
		return report_job_over(link);
	if (link->line[0] == '!')
		report_warning(link);
	link_drop(link);
	return 0;
}
