/* The self-test of a PC's RAM and CPUs, for `plumpos stress --hardware`. */
#ifndef STRESS_HARDWARE_H
#define STRESS_HARDWARE_H

/*
 * Loads every CPU for this long. Prints `ram TESTED_MB AVAILABLE_MB WRONG_WORDS`, and `cpu NUMBER SUMS WRONG_SUMS` for
 * each CPU. A process that crashes counts as a wrong sum.
 */
int hardware_test(long long seconds);

#endif
