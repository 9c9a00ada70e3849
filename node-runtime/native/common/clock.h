/* Monotonic time and sleeping, in milliseconds. */
#ifndef COMMON_CLOCK_H
#define COMMON_CLOCK_H

long long monotonic_ms(void);

void pause_ms(long milliseconds);

#endif
