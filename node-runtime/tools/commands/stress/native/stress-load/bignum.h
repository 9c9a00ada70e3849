/* Unsigned integers of up to 2048 bits, with the least significant limb first. `size` counts limbs. */
#ifndef STRESS_BIGNUM_H
#define STRESS_BIGNUM_H

#include <stdint.h>

enum { MAX_LIMBS = 32 };

/* product = a * b. The product has twice as many limbs. */
void big_multiply(uint64_t *product, const uint64_t *a, const uint64_t *b, int size);

/* x = x * factor + addend. Returns the limb that overflows. */
uint64_t big_scale(uint64_t *x, uint64_t factor, uint64_t addend, int size);

/* Returns x mod divisor, and stores the quotient unless that pointer is NULL. */
uint64_t big_divide(uint64_t *quotient, const uint64_t *x, uint64_t divisor, int size);

/* result = base ^ exponent mod modulus, for an odd modulus above the base. */
void big_power(uint64_t *result, uint64_t base, const uint64_t *exponent, const uint64_t *modulus, int size);

#endif
