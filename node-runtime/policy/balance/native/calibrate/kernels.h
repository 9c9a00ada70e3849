/* The two benchmark kernels. Both fit in the L1 cache, and every round does the same amount of work. */
#ifndef CALIBRATE_KERNELS_H
#define CALIBRATE_KERNELS_H

#include <stdint.h>

enum kernel { KERNEL_INTEGER, KERNEL_FLOAT, KERNELS };

enum { TABLE_WORDS = 1024 };

/* Per-thread state. It depends on every round, so that the compiler cannot optimize any round away. */
struct state {
	uint64_t random;
	uint64_t table[TABLE_WORDS];
	double x, y, z, sum;
};

void state_init(struct state *state);

/* Changing a kernel changes the meaning of speed 10 000. The reference rates are in policy/balance/core/speed/calibration.ts. */
void run_rounds(enum kernel kernel, struct state *state, int rounds);

#endif
