/* Framing, flow control and resumption of the job stream. stream.h describes the format. */
#define _GNU_SOURCE
#include "stream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io.h"

enum { FURTHER_RING_BYTES = 64 * 1024 };

static unsigned char in_bytes[128 * 1024], out_bytes[128 * 1024], err_bytes[64 * 1024], screen_bytes[64 * 1024];
static unsigned char key_bytes[4096], signal_bytes[256];
static unsigned char tunnel_bytes[2][FURTHER_RING_BYTES];

struct ring channel_ring(enum channel channel)
{
	static const struct ring rings[CHANNEL_TUNNEL_OUT] = {
		[CHANNEL_IN] = { .bytes = in_bytes, .size = sizeof in_bytes },
		[CHANNEL_OUT] = { .bytes = out_bytes, .size = sizeof out_bytes },
		[CHANNEL_ERR] = { .bytes = err_bytes, .size = sizeof err_bytes },
		[CHANNEL_SCREEN] = { .bytes = screen_bytes, .size = sizeof screen_bytes },
		[CHANNEL_KEYS] = { .bytes = key_bytes, .size = sizeof key_bytes },
		[CHANNEL_SIGNALS] = { .bytes = signal_bytes, .size = sizeof signal_bytes },
	};
	if (channel < CHANNEL_TUNNEL_OUT)
		return rings[channel];
	/* A static array for all extras could be backed by a huge page, even in a job that has none. */
	unsigned char *bytes = channel < CHANNEL_EXTRA ? tunnel_bytes[channel - CHANNEL_TUNNEL_OUT] : malloc(FURTHER_RING_BYTES);
	if (bytes == NULL)
		abort();
	return (struct ring){ .bytes = bytes, .size = FURTHER_RING_BYTES };
}

void stream_open(struct stream *stream, int fd)
{
	if (stream->fd >= 0)
		close(stream->fd);
	stream->fd = fd;
	stream->have = stream->sent = stream->queued = 0;
}

/* Never reads beyond the current frame, so no bytes of the next frame have to be saved. */
int stream_read(struct stream *stream, struct stream_frame *frame)
{
	unsigned char *in = stream->in;
	size_t want = STREAM_HEAD;
	if (stream->have >= STREAM_HEAD)
		want += get_u32le(in + 4);
	if (stream->have < want) {
		ssize_t n = read_some(stream->fd, in + stream->have, want - stream->have);
		if (n == 0 || (n < 0 && errno != EAGAIN))
			return -1;
		stream->have += n > 0 ? (size_t)n : 0;
	}
	if (stream->have < STREAM_HEAD)
		return 0;
	uint32_t length = get_u32le(in + 4);
	if (length > STREAM_MAX_PAYLOAD || in[2] != 0 || in[3] != 0)
		return -1;
	if (stream->have < STREAM_HEAD + (size_t)length)
		return 0;
	*frame = (struct stream_frame){ in[0], in[1], length, get_u64le(in + 8), in + STREAM_HEAD };
	stream->have = 0;
	return 1;
}

int stream_send(struct stream *stream, uint8_t type, uint8_t arg, uint64_t offset, const void *payload, uint32_t length)
{
	if (!stream_has_pending(stream))
		stream->sent = stream->queued = 0;
	unsigned char *at = stream->out + stream->queued;
	if (stream->fd < 0 || stream->queued + STREAM_HEAD + length > sizeof stream->out)
		return 0;
	at[0] = type;
	at[1] = arg;
	at[2] = at[3] = 0;
	put_u32le(at + 4, length);
	put_u64le(at + 8, offset);
	if (length > 0)
		memcpy(at + STREAM_HEAD, payload, length);
	stream->queued += STREAM_HEAD + length;
	return 1;
}

ssize_t stream_flush(struct stream *stream)
{
	size_t before = stream->sent;
	while (stream->fd >= 0 && stream_has_pending(stream)) {
		ssize_t n = send(stream->fd, stream->out + stream->sent, stream->queued - stream->sent, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0 && errno == EAGAIN)
			break;
		if (n < 0 && errno != EINTR)
			return -1;
		stream->sent += n > 0 ? (size_t)n : 0;
	}
	return (ssize_t)(stream->sent - before);
}

int source_frame(struct source *source, const struct stream_frame *frame)
{
	if (frame->type == STREAM_TAKEN && frame->length == 0 && frame->offset <= source->sent)
		return ring_drop(&source->ring, frame->offset);
	return -1;
}

int sink_frame(struct sink *sink, const struct stream_frame *frame)
{
	if (frame->type == STREAM_END && frame->length <= 1 && frame->offset == sink->ring.end) {
		sink->ended = 1;
		if (frame->length == 1)
			sink->error = frame->payload[0];
		return 0;
	}
	if (frame->type != STREAM_DATA || ring_put(&sink->ring, frame->offset, frame->payload, frame->length) < 0)
		return -1;
	if (sink->fd < 0) /* the reader is gone, so discard the data and acknowledge it */
		sink->ring.base = sink->taken = sink->ring.end;
	return 0;
}

int source_resume(struct source *source, uint64_t wanted)
{
	if (wanted < source->ring.base || wanted > source->ring.end)
		return -1;
	source->sent = wanted;
	source->end_sent = 0;
	return 0;
}

void sink_resume(struct sink *sink)
{
	sink->acked = UINT64_MAX;
	sink->closed_sent = 0;
}

/*
 * Returns how many bytes to send next. While more data follows, only whole lines are sent, because other processes may
 * write to the same file between two frames.
 */
static size_t next_chunk_length(const struct source *source, const unsigned char *chunk, size_t length)
{
	int more = source->more || source->sent + length < source->ring.end;
	const unsigned char *last = more ? memrchr(chunk, '\n', length) : NULL;
	if (last != NULL)
		return (size_t)(last - chunk) + 1;
	/* Hold back a partial line. Its rest is read as soon as the ring has space. */
	return more && length < STREAM_CHUNK ? 0 : length;
}

void source_pump(struct source *source, struct stream *stream, uint8_t channel)
{
	static unsigned char chunk[STREAM_CHUNK];
	if (source->sent < source->ring.end && !stream_has_pending(stream)) {
		size_t length = next_chunk_length(source, chunk, ring_copy(&source->ring, source->sent, chunk, sizeof chunk));
		if (length > 0)
			stream_send(stream, STREAM_DATA, channel, source->sent, chunk, (uint32_t)length);
		source->sent += length;
	}
	if (source->ended && !source->end_sent && source->sent == source->ring.end)
		source->end_sent = stream_send(stream, STREAM_END, channel, source->sent, &source->error, source->error != 0);
}

void sink_pump(struct sink *sink, struct stream *stream, uint8_t channel)
{
	if (sink->acked != sink->taken && stream_send(stream, STREAM_TAKEN, channel, sink->taken, NULL, 0))
		sink->acked = sink->taken;
	if (sink->closed && !sink->closed_sent)
		sink->closed_sent = stream_send(stream, STREAM_CLOSED, channel, 0, NULL, 0);
}
