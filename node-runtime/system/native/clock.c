/* Monotonic time and sleeping, in milliseconds. */
#include "clock.h"

#include <time.h>

long long monotonic_ms(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

void pause_ms(long milliseconds)
{
	struct timespec time = { milliseconds / 1000, milliseconds % 1000 * 1000000 };
	nanosleep(&time, NULL);
}

long earlier(long a, long b)
{
	return a < 0 || (b >= 0 && b < a) ? b : a;
}

long time_until(long long deadline)
{
	long long left = deadline - monotonic_ms();
	return left < 0 ? 0 : left;
}
