/* Monotonic time and sleeping, in milliseconds. */
#ifndef COMMON_CLOCK_H
#define COMMON_CLOCK_H

long long monotonic_ms(void);

void pause_ms(long milliseconds);

/* Both are timeouts in ms, where -1 means none. */
long earlier(long a, long b);

/* Returns the ms until a monotonic deadline, or 0 if it has passed. */
long time_until(long long deadline);

#endif
