/* Keeps the digests of the outputs, and encodes the POSITION frame that stream.h describes. */
#include "position.h"

#include "native/channel-table.h"
#include "native/digest.h"
#include "native/io.h"

static struct digest digests[CHANNELS];
static uint64_t connection;
static int is_asked;

static void put_position(unsigned char *at, int channel)
{
	const struct sink *sink = &sinks[channel];
	const struct digest *digest = &digests[channel];
	int sends = channel_sends(channel);
	put_u64le(at, sends ? sources[channel].ring.base : sink->taken);
	put_u64le(at + 8, sends ? digest->hash : sink->ring.end);
	put_u64le(at + 16, sends ? digest->lines : (uint64_t)(sink->ended || sink->fd < 0));
	put_u64le(at + 24, sends ? digest->column : 1u + sink->error);
}

void position_send(struct stream *stream)
{
	unsigned char payload[POSITION_BYTES * CHANNELS];
	is_asked = 1;
	for (int i = 0; i < channel_count; i++)
		put_position(payload + POSITION_BYTES * i, i);
	stream_send(stream, STREAM_POSITION, 0, connection, payload, (uint32_t)(POSITION_BYTES * channel_count));
	stream_flush(stream); /* it fits into a new connection's buffer */
}

void position_connected(uint64_t number)
{
	connection = number;
}

int position_source_frame(const struct stream_frame *frame)
{
	struct source *source = &sources[frame->arg];
	uint64_t before = source->ring.base;
	int result = source_frame(source, frame);
	if (is_asked)
		digest_add_dropped(&digests[frame->arg], &source->ring, before);
	return result;
}
