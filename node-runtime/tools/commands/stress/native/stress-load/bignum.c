/* The arithmetic of RSA, with Montgomery multiplication. It is a workload: it is neither fast nor safe for real keys. */
#include "bignum.h"

#include <string.h>

typedef unsigned __int128 wide;

/* sum += a * factor. Returns the carry. */
static uint64_t add_product(uint64_t *sum, const uint64_t *a, uint64_t factor, int size)
{
	wide carry = 0;
	for (int i = 0; i < size; i++, carry >>= 64)
		sum[i] = (uint64_t)(carry += (wide)a[i] * factor + sum[i]);
	return (uint64_t)carry;
}

void big_multiply(uint64_t *product, const uint64_t *a, const uint64_t *b, int size)
{
	memset(product, 0, (size_t)size * sizeof *product);
	for (int i = 0; i < size; i++)
		product[i + size] = add_product(product + i, a, b[i], size);
}

uint64_t big_scale(uint64_t *x, uint64_t factor, uint64_t addend, int size)
{
	wide carry = addend;
	for (int i = 0; i < size; i++, carry >>= 64)
		x[i] = (uint64_t)(carry += (wide)x[i] * factor);
	return (uint64_t)carry;
}

uint64_t big_divide(uint64_t *quotient, const uint64_t *x, uint64_t divisor, int size)
{
	wide rest = 0;
	for (int i = size - 1; i >= 0; i--) {
		rest = rest << 64 | x[i];
		if (quotient != NULL)
			quotient[i] = (uint64_t)(rest / divisor);
		rest %= divisor;
	}
	return (uint64_t)rest;
}

/* result = x mod modulus, for x below twice the modulus. `top` is the bit of x above its limbs. */
static void reduce_once(uint64_t *result, const uint64_t *x, uint64_t top, const uint64_t *modulus, int size)
{
	uint64_t difference[MAX_LIMBS], borrow = 0;
	for (int i = 0; i < size; i++) {
		wide limb = (wide)x[i] - modulus[i] - borrow;
		difference[i] = (uint64_t)limb;
		borrow = (uint64_t)(limb >> 127);
	}
	memmove(result, top >= borrow ? difference : x, (size_t)size * sizeof *result);
}

/* x = x * y / R mod modulus, where R is 2 ^ (64 * size) and `inverse` is -1 / modulus mod 2 ^ 64. */
static void montgomery(uint64_t *x, const uint64_t *y, const uint64_t *modulus, uint64_t inverse, int size)
{
	uint64_t product[2 * MAX_LIMBS];
	wide carry = 0;
	big_multiply(product, x, y, size);
	for (int i = 0; i < size; i++, carry >>= 64) {
		carry += add_product(product + i, modulus, product[i] * inverse, size);
		product[i + size] = (uint64_t)(carry += product[i + size]);
	}
	reduce_once(x, product + size, (uint64_t)carry, modulus, size);
}

/* x = value * R mod modulus */
static void to_montgomery(uint64_t *x, uint64_t value, const uint64_t *modulus, int size)
{
	memset(x, 0, (size_t)size * sizeof *x);
	x[0] = value;
	for (int bit = 0; bit < 64 * size; bit++)
		reduce_once(x, x, big_scale(x, 2, 0, size), modulus, size);
}

void big_power(uint64_t *result, uint64_t base, const uint64_t *exponent, const uint64_t *modulus, int size)
{
	uint64_t factor[MAX_LIMBS], one[MAX_LIMBS] = { 1 }, inverse = 1;
	/* Each of Newton's steps doubles the number of correct bits. */
	for (int i = 0; i < 6; i++)
		inverse *= 2 - modulus[0] * inverse;
	to_montgomery(factor, base, modulus, size);
	to_montgomery(result, 1, modulus, size);
	for (int bit = 64 * size - 1; bit >= 0; bit--) {
		montgomery(result, result, modulus, -inverse, size);
		if (exponent[bit / 64] >> bit % 64 & 1)
			montgomery(result, factor, modulus, -inverse, size);
	}
	montgomery(result, one, modulus, -inverse, size);
}
