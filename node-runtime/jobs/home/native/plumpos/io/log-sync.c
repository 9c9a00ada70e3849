/* One question to the shim is open at a time. Its answer covers all tickets that had arrived before it was sent. */
#define _GNU_SOURCE
#include "log-sync.h"

#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/io.h"
#include "native/log-gate-calls.h"
#include "native/unix.h"

static int gate = -1;
/* The newest ticket that has arrived, that the shim was asked for, and that was returned to the gate. */
static uint64_t wanted, asked, answered;
/* The shim's answer for `asked`: how much the job had printed to stdout and to stderr. */
static int has_ends;
static uint64_t out_end, err_end;

static void read_ticket(void)
{
	if (read_some(gate, &wanted, sizeof wanted) == sizeof wanted)
		return;
	close(gate);
	gate = -1;
}

void log_sync_open(void)
{
	char path[sizeof LOG_GATE_SOCKET + 16];
	if (gate >= 0)
		return;
	snprintf(path, sizeof path, LOG_GATE_SOCKET, getuid());
	gate = unix_connect(path, SOCK_NONBLOCK);
	struct pollfd entry = log_sync_poll();
	if (gate >= 0 && poll(&entry, 1, LOG_GATE_TIMEOUT_MS) > 0)
		read_ticket();
	asked = answered = wanted;
}

struct pollfd log_sync_poll(void)
{
	return (struct pollfd){ .fd = gate, .events = POLLIN };
}

static int has_written(int channel, uint64_t end)
{
	return sinks[channel].fd < 0 || sinks[channel].ring.base >= end;
}

void log_sync_serve(short events)
{
	if (events != 0)
		read_ticket();
	if (!has_ends || !has_written(CHANNEL_OUT, out_end) || !has_written(CHANNEL_ERR, err_end))
		return;
	has_ends = 0;
	answered = asked;
	send(gate, &answered, sizeof answered, MSG_NOSIGNAL);
}

void log_sync_pump(struct stream *stream)
{
	if (asked == answered && wanted > asked && stream_send(stream, STREAM_PRINTED, 0, 0, NULL, 0))
		asked = wanted;
}

void log_sync_receive(const struct stream_frame *frame)
{
	has_ends = asked > answered && frame->length == 16;
	if (!has_ends)
		return;
	out_end = get_u64le(frame->payload);
	err_end = get_u64le(frame->payload + 8);
}

void log_sync_resume(void)
{
	has_ends = 0;
	asked = answered;
}
