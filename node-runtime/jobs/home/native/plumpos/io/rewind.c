/* The shim remembers the number of its last connection. A copy from a checkpoint therefore reports an older one. */
#include "rewind.h"

#include <stdio.h>

#include "native/channel-table.h"
#include "native/io.h"
#include "native/tunnel.h"
#include "inputs.h"
#include "outputs.h"
#include "repeats.h"
#include "replay.h"
#include "../deputy/services.h"
#include "../deputy/signals.h"
#include "warnings.h"

#define SAME_INPUT "it has read part of its input, so give it the same input again, from the beginning"

static uint64_t offered, confirmed;
/* The job comes from another deputy, and has not yet told where its channels stand. */
static int awaits_position;

static int refuse(const char *reason)
{
	warnings_seek_end();
	fprintf(stderr, "plumpos run: the job cannot continue: %s\n", reason);
	return -1;
}

void rewind_open(const struct job *job)
{
	for (int i = 0; i < job->resumed.files && i < MAX_EXTRAS; i++)
		channel_add(0, -1);
	awaits_position = job->resumed.is_set;
}

int rewind_may_read(int channel)
{
	return !replay_is_active(channel) && !awaits_position;
}

int rewind_serve_inputs(const struct job *job, int is_connected)
{
	if (is_connected)
		replay_trim(job);
	if (replay_serve() < 0)
		return refuse("the input that it needs again cannot be read");
	return inputs_are_short() ? refuse(SAME_INPUT) : 0;
}

static int move_input(int channel, const unsigned char *at, int begins)
{
	uint64_t taken = get_u64le(at), wanted = get_u64le(at + 8);
	struct saved_input saved = { wanted, get_u64le(at + 16) != 0, (uint8_t)get_u64le(at + 24) - 1 };
	if (wanted < taken || wanted - taken > sources[channel].ring.size)
		return refuse("its host reported an invalid position");
	if (channel == CHANNEL_SIGNALS)
		signals_rewind(&sources[channel], wanted);
	else if (!begins && replay_rewind(channel, taken, wanted) < 0)
		return refuse("the input that it needs again could not be kept");
	else if (begins && channel != CHANNEL_KEYS && inputs_resume(channel, saved) < 0)
		return refuse(SAME_INPUT);
	else if (begins)
		replay_begin(channel, taken, wanted);
	return 0;
}

static void move_output(int channel, const unsigned char *at, int begins, const struct job *job)
{
	struct digest digest = { get_u64le(at + 8), get_u64le(at + 16), get_u64le(at + 24) };
	if (begins)
		repeats_begin(channel, get_u64le(at), digest, channel <= CHANNEL_SCREEN ? job->resumed.delivered[channel] : 0);
	else
		repeats_rewind(channel, get_u64le(at), digest);
}

int rewind_to(const struct stream_frame *position, struct stream *stream, const struct job *job)
{
	int begins = awaits_position;
	if (position->length != (uint32_t)(POSITION_BYTES * channel_count))
		return refuse("it has other descriptors than its deputy");
	if (begins)
		confirmed = offered = position->offset + 1;
	else if (position->offset >= confirmed)
		return 0;
	awaits_position = 0;
	for (int i = 0; i < channel_count; i++) {
		const unsigned char *at = position->payload + POSITION_BYTES * i;
		if (outputs_include(i))
			move_output(i, at, begins, job);
		else if (channel_sends(i) && i != CHANNEL_TUNNEL_IN && move_input(i, at, begins) < 0)
			return -1;
	}
	tunnel_reset();
	services_announce_again();
	stream_send(stream, STREAM_REWIND, 0, 0, NULL, 0);
	return 0;
}

uint64_t rewind_next_connection(void)
{
	return ++offered;
}

void rewind_connected(void)
{
	confirmed = offered;
}
