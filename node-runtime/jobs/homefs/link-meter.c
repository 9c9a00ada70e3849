/* Measures how fast large frames arrive, and decides whether their sender should compress them. */
#include "link-meter.h"

#include <time.h>

#include "compression.h"

/* A smaller frame may arrive at once on any link. */
enum { LARGE_FRAME_BYTES = 8 * 1024 };
enum { REPORT_BYTES = 1 << 20, REPORT_US = 20000 };
/* Compression saves about half of the bytes for 11 ms per megabyte on both sides together. On a faster link it loses.
 */
enum { SLOW_BYTES_PER_US = 50 };
/* A longer gap is an interruption, and says nothing about the speed. */
enum { MAX_GAP_US = 1000000 };

static uint64_t measured_bytes, measured_us;

void meter_note_read(int continues_frame)
{
	static uint64_t read_at;
	struct timespec time;
	clock_gettime(CLOCK_MONOTONIC, &time);
	uint64_t now = (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
	if (continues_frame && now - read_at < MAX_GAP_US)
		measured_us += now - read_at;
	read_at = now;
}

void meter_note_frame(size_t bytes)
{
	if (bytes >= LARGE_FRAME_BYTES)
		measured_bytes += bytes;
}

int meter_take_report(struct link_report *report)
{
	if (measured_bytes == 0 || (measured_bytes < REPORT_BYTES && measured_us < REPORT_US))
		return 0;
	report->busy_us = (uint32_t)measured_us;
	report->wants_compression = CAN_COMPRESS && measured_bytes < measured_us * SLOW_BYTES_PER_US;
	measured_bytes = measured_us = 0;
	return 1;
}
