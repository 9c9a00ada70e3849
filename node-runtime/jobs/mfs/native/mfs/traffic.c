/*
 * Once a second, writes a line `ID-GENERATION ADDRESS WAITED_MS BYTES CALLS` for each job and member with traffic. The
 * figures are per second. The file is removed after a second without any.
 */
#define _GNU_SOURCE
#include "traffic.h"

#include <stdio.h>
#include <unistd.h>

#include "native/clock.h"
#include "members.h"

#define TRAFFIC_FILE MFS_DIR "/traffic"

enum { PERIOD_MS = 1000 };

/* The start of the current period, or 0 while there is no traffic. */
static long long since_ms;

void traffic_count(struct connection *connection, size_t bytes)
{
	if (connection->state != READY || *connection->job == 0)
		return;
	long long now = monotonic_ms();
	connection->waited_ms += now - connection->counted_ms;
	connection->counted_ms = now;
	connection->bytes += (long long)bytes;
	connection->calls++;
	if (since_ms == 0)
		since_ms = now;
}

int traffic_report(void)
{
	long long now = monotonic_ms(), period = now - since_ms;
	if (since_ms == 0 || period < PERIOD_MS)
		return since_ms == 0 ? -1 : (int)(PERIOD_MS - period);
	FILE *file = fopen(TRAFFIC_FILE ".new", "we");
	since_ms = 0;
	struct connection *connection;
	for (size_t i = 0; (connection = connection_at(i)) != NULL; i++) {
		if (connection->calls == 0)
			continue;
		if (file != NULL)
			fprintf(file, "%s %s %lld %lld %lld\n", connection->job, connection->address,
			        connection->waited_ms * 1000 / period, connection->bytes * 1000 / period,
			        connection->calls * 1000 / period);
		connection->waited_ms = connection->bytes = connection->calls = 0;
		since_ms = now;
	}
	if (file == NULL || fclose(file) != 0 || since_ms == 0 || rename(TRAFFIC_FILE ".new", TRAFFIC_FILE) < 0) {
		unlink(TRAFFIC_FILE ".new");
		unlink(TRAFFIC_FILE);
	}
	return since_ms == 0 ? -1 : PERIOD_MS;
}
