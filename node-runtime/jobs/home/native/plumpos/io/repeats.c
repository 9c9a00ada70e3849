/*
 * The repeated output is measured in lines, so that a log with other times in it still continues at the start of a
 * line. It is kept in a file until its digest has shown that it equals what was delivered.
 */
#define _GNU_SOURCE
#include "repeats.h"

#include <unistd.h>

#include "native/channel-table.h"
#include "outputs.h"
#include "scratch-file.h"
#include "warnings.h"

static struct output {
	struct digest seen;      /* of the current copy's output up to `counted` */
	uint64_t counted;
	struct digest delivered; /* of the output that was written, while is_repeating */
	uint64_t given;          /* another deputy has written the output before this offset */
	int is_repeating;
	int fd;                  /* holds the repeated bytes; valid if path is not empty */
	uint64_t kept;
	char path[SCRATCH_PATH_BYTES];
} outputs[CHANNELS];
static int is_spliced;

static void close_file(struct output *output, int is_needed)
{
	if (*output->path != 0)
		close(output->fd);
	if (*output->path != 0 && !is_needed)
		unlink(output->path);
	*output->path = 0;
	output->kept = 0;
}

static void place(int channel, uint64_t offset, struct digest digest)
{
	struct sink *sink = &sinks[channel];
	sink->ring.base = sink->ring.end = sink->taken = outputs[channel].counted = offset;
	sink->ended = 0;
	outputs[channel].seen = digest;
}

void repeats_rewind(int channel, uint64_t offset, struct digest digest)
{
	struct output *output = &outputs[channel];
	if (!output->is_repeating)
		output->delivered = output->seen;
	output->is_repeating = sinks[channel].fd >= 0;
	close_file(output, 0);
	place(channel, offset, digest);
}

void repeats_begin(int channel, uint64_t offset, struct digest digest, uint64_t delivered)
{
	outputs[channel].given = delivered;
	place(channel, offset, digest);
}

static int has_caught_up(const struct output *output)
{
	const struct digest *seen = &output->seen, *delivered = &output->delivered;
	return seen->lines > delivered->lines || (seen->lines == delivered->lines && seen->column >= delivered->column);
}

/* An unfinished line that is shorter this time still needs its newline. */
static int is_repeated(const struct output *output, unsigned char byte)
{
	return !has_caught_up(output) && !(byte == '\n' && output->seen.lines == output->delivered.lines);
}

static void keep(struct output *output, const struct ring *ring, uint64_t from)
{
	if (output->kept == 0 && (output->fd = scratch_create("output", output->path)) < 0)
		*output->path = 0;
	if (*output->path != 0 && scratch_write(output->fd, output->kept, ring, from, ring->base) < 0)
		close_file(output, 0);
	output->kept += ring->base - from;
}

static void finish(struct output *output)
{
	int differs = output->seen.hash != output->delivered.hash;
	int channel = (int)(output - outputs), is_result = channel != CHANNEL_ERR && channel != CHANNEL_SCREEN;
	output->is_repeating = 0;
	is_spliced |= differs && is_result;
	if (differs)
		warnings_add("the job %srepeated its work with other output than the first time%s%s", is_result ? "fails, because it " : "",
		             *output->path != 0 ? "; the second version is in " : "", output->path);
	close_file(output, differs);
}

static void skip(struct output *output, struct sink *sink)
{
	struct ring *ring = &sink->ring;
	uint64_t from = ring->base;
	const unsigned char *byte;
	while (ring_peek(ring, ring->base, &byte) > 0 && is_repeated(output, *byte)) {
		digest_add(&output->seen, *byte);
		ring->base++;
	}
	output->counted = sink->taken = ring->base;
	if (ring->base > from)
		keep(output, ring, from);
	if (has_caught_up(output) || ring_used(ring) > 0 || sink->ended)
		finish(output);
}

static void skip_given(const struct output *output, struct sink *sink)
{
	if (sink->ring.base < output->given)
		sink->taken = sink->ring.base = output->given < sink->ring.end ? output->given : sink->ring.end;
}

static void count(struct output *output, const struct ring *ring)
{
	digest_add_dropped(&output->seen, ring, output->counted);
	output->counted = ring->base;
}

void repeats_skip(void)
{
	for (int i = 0; i < channel_count; i++) {
		if (!outputs_include(i))
			continue;
		skip_given(&outputs[i], &sinks[i]);
		count(&outputs[i], &sinks[i].ring);
		if (outputs[i].is_repeating && sinks[i].fd >= 0)
			skip(&outputs[i], &sinks[i]);
	}
}

void repeats_count(void)
{
	for (int i = 0; i < channel_count; i++)
		if (outputs_include(i))
			count(&outputs[i], &sinks[i].ring);
}

int repeats_have_spliced(void)
{
	return is_spliced;
}

void repeats_close(void)
{
	for (int i = 0; i < channel_count; i++)
		close_file(&outputs[i], 0);
}
