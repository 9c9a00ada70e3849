/*
 * The deputy cannot see when the job wants a token, and a token held in reserve would leave a slot unused. It therefore
 * offers the job a token whenever the jobserver has one, and removes a real one only after the job has taken the offer.
 * If another process was faster, the deputy owes a token and makes no offer until it has paid. The number of tokens is
 * preserved, and a job exceeds the limit by at most one slot.
 */
#define _GNU_SOURCE
#include "jobserver.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/io.h"

#define OPTION "--jobserver-auth="

/* Above the numbers that a recipe's own redirections use. */
enum { FIRST_FD = 20 };

static int read_end = -1, write_end = -1;
static struct source *offers;
static struct sink *returns;
static uint64_t paid;

static int open_end(const char *path, int mode)
{
	int fd = open(path, mode | O_NONBLOCK | O_CLOEXEC), copy = fd < 0 ? -1 : fcntl(fd, F_DUPFD, FIRST_FD);
	close(fd);
	return copy;
}

/* `value` points at `fifo:PATH` inside `flags`. Make reads -2,-2 as "no jobserver". */
static void replace_fifo(const char *flags, const char *value)
{
	char path[PATH_MAX], *changed;
	size_t length = strcspn(value, " ");
	snprintf(path, sizeof path, "%.*s", (int)length - 5, value + 5);
	read_end = open_end(path, O_RDONLY);
	write_end = read_end < 0 ? -1 : open_end(path, O_WRONLY);
	if (write_end < 0) {
		close(read_end);
		read_end = write_end = -2;
	}
	if (asprintf(&changed, "%.*s%d,%d%s", (int)(value - flags), flags, read_end, write_end, value + length) < 0)
		return;
	setenv("MAKEFLAGS", changed, 1);
	free(changed);
}

void jobserver_find(void)
{
	const char *flags = getenv("MAKEFLAGS"), *value = NULL;
	/* The last occurrence counts. */
	for (const char *next = flags; next != NULL && (next = strstr(next, OPTION)) != NULL; value = next)
		next += strlen(OPTION);
	if (value != NULL && strncmp(value, "fifo:", 5) == 0)
		replace_fifo(flags, value);
	else if (value != NULL && sscanf(value, "%d,%d", &read_end, &write_end) != 2)
		read_end = -1;
	/* Make closes the pipe for most commands, whose own redirections may then have these numbers. */
	struct stat ends[2];
	if (value != NULL && (fstat(read_end, &ends[0]) < 0 || fstat(write_end, &ends[1]) < 0 || !S_ISFIFO(ends[0].st_mode) ||
	                      ends[0].st_ino != ends[1].st_ino))
		read_end = write_end = -1;
}

int jobserver_claim(int channel, int fd)
{
	if (fd == read_end && channel_sends(channel))
		offers = &sources[channel];
	else if (fd == write_end && !channel_sends(channel))
		returns = &sinks[channel];
	else
		return 0;
	return 1;
}

int jobserver_offers_on(int channel)
{
	return offers == &sources[channel];
}

static int is_in_debt(void)
{
	return offers != NULL && paid < offers->ring.base;
}

/* Beyond EXACT_INPUT_BYTES, the shim would acknowledge tokens that the job has not taken. */
int jobserver_wanted(void)
{
	return is_in_debt() || (!offers->ended && ring_used(&offers->ring) == 0 && offers->ring.end + 1 < EXACT_INPUT_BYTES);
}

void jobserver_read(void)
{
	unsigned char token = '+';
	if (!is_in_debt())
		ring_put(&offers->ring, offers->ring.end, &token, 1);
	else if (read_some(read_end, &token, 1) >= 0) /* at the end of the file, make has exited and nothing is owed */
		paid++;
}

void jobserver_settle(void)
{
	for (; returns != NULL && is_in_debt() && ring_used(&returns->ring) > 0; paid++)
		returns->taken = ++returns->ring.base;
}
