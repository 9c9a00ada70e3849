/* Moves bytes between the job's channels and the caller's descriptors. */
#define _GNU_SOURCE
#include "local-channels.h"

#include "../io/extras.h"
#include "../io/inputs.h"
#include "../io/jobserver.h"
#include "../io/outputs.h"
#include "../io/rewind.h"
#include "../io/terminal.h"
#include "lock-names.h"
#include "native/channel-table.h"
#include "native/tunnel.h"
#include "services.h"

void local_channels_open(const struct job *job, const struct local *local)
{
	int fds[CHANNEL_EXTRA] = { -1, -1, -1, local->terminal, local->terminal, -1, -1, -1 };
	for (int i = 0; i < 3; i++) {
		if (local->kind[i] != KIND_PIPE)
			continue;
		local_unblock(i);
		fds[i] = i;
	}
	if (job->resumed.is_set && job->resumed.screen >= 0)
		fds[CHANNEL_SCREEN] = job->resumed.screen;
	for (int i = 0; i < CHANNEL_EXTRA; i++)
		channel_add(!channel_leaves_job(i), fds[i]);
	if (fds[CHANNEL_IN] >= 0)
		inputs_open(CHANNEL_IN);
	extras_open();
	rewind_open(job);
	services_open();
	lock_names_start();
}

int local_channels_receive(const struct stream_frame *frame)
{
	int channel = frame->arg;
	if (channel >= channel_count)
		return -1;
	if (channel == CHANNEL_TUNNEL_OUT)
		return tunnel_frame(frame);
	if (!channel_sends(channel))
		return sink_frame(&sinks[channel], frame);
	if (frame->type == STREAM_CLOSED && (channel == CHANNEL_IN || channel >= CHANNEL_EXTRA)) {
		inputs_close(channel);
		return 0;
	}
	int result = source_frame(&sources[channel], frame);
	inputs_taken(channel);
	return result;
}

static struct pollfd poll_entry(int channel, int has_keys)
{
	if (!channel_sends(channel))
		return (struct pollfd){ .fd = sinks[channel].fd,
			                .events = ring_used(&sinks[channel].ring) > 0 ? POLLOUT : 0 };
	if (!rewind_may_read(channel))
		return (struct pollfd){ .fd = -1 };
	int wanted = channel == CHANNEL_KEYS        ? has_keys && ring_space(&sources[channel].ring) > 0
	             : jobserver_offers_on(channel) ? jobserver_wanted()
	                                            : inputs_wanted(channel);
	return (struct pollfd){ .fd = wanted ? sources[channel].fd : -1, .events = POLLIN };
}

int local_channels_poll(struct pollfd *fds, int has_keys)
{
	for (int i = 0; i < channel_count; i++)
		fds[i] = poll_entry(i, has_keys);
	return channel_count + tunnel_poll(fds + channel_count);
}

void local_channels_serve(const struct pollfd *fds, struct local *local)
{
	jobserver_settle();
	for (int i = 0; i < channel_count; i++) {
		short events = fds[i].revents;
		if (outputs_include(i))
			outputs_serve(i, events, local);
		else if (!rewind_may_read(i))
			continue;
		else if (events != 0 && i == CHANNEL_KEYS)
			terminal_read(local, &sources[i], events);
		else if (events != 0 && jobserver_offers_on(i))
			jobserver_read();
		else if (events != 0)
			inputs_read(i);
	}
	tunnel_move(fds + channel_count);
}
