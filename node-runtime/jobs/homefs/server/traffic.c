/* Counts what a user's hosts cost home's link. jobs/home-services/file-traffic.ts reads the same layout. */
#define _GNU_SOURCE
#include "traffic.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "../process.h"
#include "../wire.h"
#include "native/clock.h"
#include "volumes.h"

enum { DELAY_INTERVAL_MS = 200 };

struct sample {
	/* The value of `opens` at this open. */
	uint64_t number;
	char path[TRAFFIC_SAMPLE_BYTES - sizeof(uint64_t)];
};

static struct traffic {
	uint64_t sent_bytes, round_trips;
	/* The round trips times the link's shortest delay. */
	uint64_t delay_us;
	/* For how long the link was busy for any host, and until when that is counted. */
	uint64_t busy_us, counted_until_us;
	uint64_t opens;
	struct sample samples[TRAFFIC_SAMPLES];
} * traffic;
static uint32_t round_trip_us;

static uint64_t add(uint64_t *counter, uint64_t amount)
{
	return __atomic_add_fetch(counter, amount, __ATOMIC_RELAXED);
}

void traffic_open(const char *path)
{
	int fd;
	traffic = map_shared_file(path, sizeof *traffic, sizeof *traffic, &fd);
}

void traffic_note_request(const struct request *request)
{
	uint32_t opcode = request->head->opcode;
	int is_in_background = opcode == FUSE_FORGET || opcode == FUSE_BATCH_FORGET || opcode == FUSE_RELEASE ||
	                       opcode == FUSE_RELEASEDIR || opcode == FUSE_INTERRUPT;
	if (traffic == NULL || is_in_background || (request->flags & FLAG_ANSWERED))
		return;
	add(&traffic->round_trips, 1);
	add(&traffic->delay_us, round_trip_us);
}

void traffic_note_open(const struct node *node)
{
	/* A prime, so that a program which repeats itself is not always sampled at the same file. */
	enum { OPENS_PER_SAMPLE = 31 };
	static char path[PATH_MAX];
	if (traffic == NULL || !volumes[node->volume].is_local)
		return;
	uint64_t number = add(&traffic->opens, 1);
	if (number % OPENS_PER_SAMPLE != 0 || path_in_volume(node->fd, path) < 0)
		return;
	struct sample *sample = &traffic->samples[number / OPENS_PER_SAMPLE % TRAFFIC_SAMPLES];
	const char *top = volumes[node->volume].path;
	if (snprintf(sample->path, sizeof sample->path, "%s%s", top[1] == 0 ? "" : top, path) >=
	    (int)sizeof sample->path)
		sample->path[0] = 0;
	sample->number = number;
}

/* The hosts share the link, so a time in which it was busy for several counts once. */
static void add_busy_time(uint64_t busy_us)
{
	uint64_t now = (uint64_t)monotonic_ms() * 1000;
	uint64_t before = __atomic_exchange_n(&traffic->counted_until_us, now, __ATOMIC_RELAXED);
	if (now > before)
		add(&traffic->busy_us, busy_us < now - before ? busy_us : now - before);
}

static void measure_delay(int connection)
{
	static long long next_at;
	struct tcp_info info = { 0 };
	if (connection < 0 || time_until(next_at) > 0)
		return;
	next_at = monotonic_ms() + DELAY_INTERVAL_MS;
	if (getsockopt(connection, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof info }) == 0 &&
	    info.tcpi_min_rtt != UINT32_MAX)
		round_trip_us = info.tcpi_min_rtt;
}

void traffic_update(int connection)
{
	if (traffic == NULL)
		return;
	measure_delay(connection);
	add(&traffic->sent_bytes, wire_usage.sent_bytes);
	if (wire_usage.busy_us > 0)
		add_busy_time(wire_usage.busy_us);
	wire_usage = (struct wire_usage){ 0 };
}
