/* Connects the caller's files to the channels of the pipes that replace them in the job. */
#define _GNU_SOURCE
#include "forward-files.h"

#include "native/channel-table.h"
#include "extras.h"
#include "inputs.h"

void forward_files(const struct stream_frame *hello, struct local *local)
{
	for (int i = 0; i < 3; i++) {
		if (local->kind[i] != KIND_FILE || !(hello->arg >> i & 1))
			continue;
		local->kind[i] = KIND_PIPE;
		channel_set(i, i == CHANNEL_IN, i);
		if (i == CHANNEL_IN)
			inputs_open(i);
	}
	extras_forward_files(hello->offset);
}
