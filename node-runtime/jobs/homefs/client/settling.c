/* Counts an invalidated name as settled a few seconds after the kernel has dropped it. */
#include "settling.h"

#include "invalidation-queues.h"
#include "native/clock.h"

/* A task passes a cached name and makes its request within one system call, without sleeping. */
enum { SETTLE_MS = 5000, POLL_MS = 500 };

uint32_t settled_serial;

static uint32_t applied_serial;
static long long applied_at;

void settling_advance(void)
{
	uint32_t serial;
	if (settled_serial != applied_serial && time_until(applied_at + SETTLE_MS) > 0)
		return;
	settled_serial = applied_serial;
	queues_progress(&serial);
	if (is_later(serial, applied_serial)) {
		applied_serial = serial;
		applied_at = monotonic_ms();
	}
}

long settling_timeout(void)
{
	uint32_t serial;
	return queues_progress(&serial) || serial != settled_serial ? POLL_MS : -1;
}
