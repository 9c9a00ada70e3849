/* Counts the opens that the client has answered by itself. The kernel releases a file only after its last mapping. */
#include "local-opens.h"

#include "../wire.h"

static struct {
	uint32_t count : 31, is_recalled : 1;
} opens[MAX_NODES];

static void report_if_unused(unsigned volume, uint32_t slot)
{
	if (opens[slot].count > 0 || !opens[slot].is_recalled)
		return;
	opens[slot].is_recalled = 0;
	wire_send((struct frame){ .type = FRAME_UNUSED, .volume = (uint8_t)volume, .node = slot }, NULL, 0, NULL, 0);
}

void local_opens_add(uint64_t slot)
{
	if (slot < MAX_NODES)
		opens[slot].count++;
}

void local_opens_remove(unsigned volume, uint64_t slot)
{
	if (slot >= MAX_NODES || opens[slot].count == 0)
		return;
	opens[slot].count--;
	report_if_unused(volume, (uint32_t)slot);
}

void local_opens_recall(const struct frame *frame)
{
	if (frame->flags & FLAG_ANSWERED)
		return;
	opens[frame->node].is_recalled = 1;
	report_if_unused(frame->volume, frame->node);
}
