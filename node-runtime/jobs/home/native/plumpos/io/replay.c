/* Each input has a sparse temporary file in which every byte lies at its offset in the channel. */
#define _GNU_SOURCE
#include "replay.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/clock.h"
#include "scratch-file.h"
#include "warnings.h"

enum { TRIM_BYTES = 1 << 20, TRIM_INTERVAL_MS = 5000 };

static struct spool {
	int fd;              /* valid if is_open */
	int is_open;
	uint64_t start, end; /* the offsets that the file holds */
	uint64_t noted;      /* every checkpoint after noted_generation contains the input before this offset */
	int is_active, was_ended;
} spools[CHANNELS];

static long long noted_generation = -1;

int replay_includes(int channel)
{
	return channel_sends(channel) && channel != CHANNEL_SIGNALS && channel != CHANNEL_TUNNEL_IN;
}

/* Keys may be passwords, so they stay in memory. */
static int open_spool(int channel)
{
	char path[SCRATCH_PATH_BYTES];
	if (channel == CHANNEL_KEYS)
		return memfd_create("keys", MFD_CLOEXEC);
	int fd = scratch_create("input", path);
	if (fd >= 0)
		unlink(path);
	return fd;
}

static void drop_before(struct spool *spool, uint64_t offset)
{
	if (offset <= spool->start)
		return;
	spool->start = offset;
	if (spool->is_open)
		fallocate(spool->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, (off_t)offset);
}

/* A full disk must not stop the job. The next checkpoint makes the lost input unnecessary. */
static void save(int channel)
{
	static int has_warned;
	struct spool *spool = &spools[channel];
	const struct ring *ring = &sources[channel].ring;
	if (!spool->is_open)
		spool->is_open = (spool->fd = open_spool(channel)) >= 0;
	if (!spool->is_open || scratch_write(spool->fd, spool->end, ring, spool->end, ring->end) < 0) {
		if (!has_warned++)
			warnings_add("cannot keep the job's input for a resume: %s (see TMPDIR)", strerror(errno));
		drop_before(spool, ring->end);
	}
	spool->end = ring->end;
}

static int refill(struct spool *spool, struct source *source)
{
	static unsigned char bytes[STREAM_CHUNK];
	struct ring *ring = &source->ring;
	while (!source->ended && ring->end < spool->end && ring_space(ring) > 0) {
		size_t length = ring_space(ring) < sizeof bytes ? ring_space(ring) : sizeof bytes;
		if (length > spool->end - ring->end)
			length = (size_t)(spool->end - ring->end);
		ssize_t n = pread(spool->fd, bytes, length, (off_t)ring->end);
		if (n <= 0)
			return -1;
		ring_put(ring, ring->end, bytes, (size_t)n);
	}
	if (source->ended || ring->end == spool->end) { /* the job may close its input during the replay */
		source->ended |= spool->was_ended;
		spool->is_active = 0;
	}
	return 0;
}

int replay_serve(void)
{
	for (int i = 0; i < channel_count; i++) {
		if (spools[i].is_active && refill(&spools[i], &sources[i]) < 0)
			return -1;
		if (replay_includes(i) && spools[i].end < sources[i].ring.end)
			save(i);
	}
	return 0;
}

int replay_is_active(int channel)
{
	return spools[channel].is_active;
}

int replay_is_due(void)
{
	for (int i = 0; i < channel_count; i++)
		if (spools[i].is_active && ring_space(&sources[i].ring) > 0)
			return 1;
	return 0;
}

/* The job holds the bytes between the two offsets, and they count against the ring until it acknowledges them. */
static void place(struct source *source, uint64_t taken, uint64_t wanted)
{
	source->ring.base = taken;
	source->ring.end = source->sent = wanted;
}

int replay_rewind(int channel, uint64_t taken, uint64_t wanted)
{
	struct spool *spool = &spools[channel];
	struct source *source = &sources[channel];
	if (wanted < spool->start || wanted > spool->end)
		return -1;
	spool->was_ended |= source->ended;
	spool->is_active = 1;
	source->ended = 0;
	place(source, taken, wanted);
	noted_generation = -1;
	return 0;
}

void replay_begin(int channel, uint64_t taken, uint64_t wanted)
{
	spools[channel].start = spools[channel].end = wanted;
	place(&sources[channel], taken, wanted);
}

void replay_trim(const struct job *job)
{
	static long long due_at;
	struct generations generations;
	uint64_t bytes = 0;
	for (int i = 0; i < channel_count; i++)
		bytes += spools[i].end - spools[i].start;
	if (bytes < TRIM_BYTES || monotonic_ms() < due_at)
		return;
	due_at = monotonic_ms() + TRIM_INTERVAL_MS;
	if (ask_generations(job, &generations) < 0 || (noted_generation >= 0 && generations.saved <= noted_generation))
		return;
	for (int i = 0; i < channel_count; i++) {
		if (noted_generation >= 0)
			drop_before(&spools[i], spools[i].noted);
		spools[i].noted = replay_includes(i) ? sources[i].ring.base : 0;
	}
	noted_generation = generations.last;
}
