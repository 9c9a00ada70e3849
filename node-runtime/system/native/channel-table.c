/* The table of channels, and the handshake that resumes them on a new connection. */
#include "channel-table.h"

#include "io.h"

struct source sources[CHANNELS];
struct sink sinks[CHANNELS];
int channel_count;

static char is_source[CHANNELS];

void channel_set(int channel, int sends, int fd)
{
	struct ring ring = channel < channel_count ? is_source[channel] ? sources[channel].ring : sinks[channel].ring : channel_ring(channel);
	is_source[channel] = (char)sends;
	sources[channel] = (struct source){ .fd = sends ? fd : -1 };
	sinks[channel] = (struct sink){ .fd = sends ? -1 : fd };
	*(sends ? &sources[channel].ring : &sinks[channel].ring) = ring;
}

int channel_add(int sends, int fd)
{
	channel_set(channel_count, sends, fd);
	return channel_count++;
}

int channel_sends(int channel)
{
	return is_source[channel];
}

int channel_leaves_job(int channel)
{
	return (channel >= CHANNEL_OUT && channel <= CHANNEL_SCREEN) || channel == CHANNEL_TUNNEL_OUT;
}

/* Returns where a hello frame has the channel's offset. The first three fields serve both directions. */
static size_t hello_position(int channel)
{
	static const unsigned char shared[CHANNEL_TUNNEL_OUT] = { 0, 0, 1, 2, 1, 2 };
	return 8 * (size_t)(channel < CHANNEL_TUNNEL_OUT ? shared[channel] : channel - 3);
}

void channels_send_hello(struct stream *stream, uint8_t ask, uint64_t connection, size_t max)
{
	unsigned char wanted[8 * CHANNELS] = { 0 };
	size_t length = hello_position(channel_count);
	for (int i = 0; i < channel_count; i++)
		if (!is_source[i])
			put_u64le(wanted + hello_position(i), sinks[i].ring.end);
	stream_send(stream, STREAM_HELLO, ask, connection, wanted, (uint32_t)(length < max ? length : max));
}

int channels_resume(const struct stream_frame *hello)
{
	if (hello->type != STREAM_HELLO || hello->length < 24 || hello->length % 8 != 0)
		return -1;
	for (int i = 0; i < channel_count; i++) {
		size_t at = hello_position(i);
		if (!is_source[i])
			sink_resume(&sinks[i]);
		else if (source_resume(&sources[i], at < hello->length ? get_u64le(hello->payload + at) : 0) < 0)
			return -1;
	}
	return 0;
}

void channels_pump(struct stream *stream)
{
	for (int i = 0; i < channel_count; i++)
		if (is_source[i])
			source_pump(&sources[i], stream, (uint8_t)i);
		else
			sink_pump(&sinks[i], stream, (uint8_t)i);
}
