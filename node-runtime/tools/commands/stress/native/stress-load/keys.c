/*
 * Generates a 2048-bit RSA key in each step, and signs the seed and the step's number with it. The proof is the modulus
 * and the signature. The time for a key is a matter of luck, so a unit of work is one test of a candidate prime.
 */
#include <stdio.h>
#include <string.h>

#include "bignum.h"
#include "load.h"

enum {
	PRIME_LIMBS = MAX_LIMBS / 2,
	EXPONENT = 65537,
	SIEVE_LIMIT = 4096,
	/* A number of twice the length takes eight times as long. */
	SIGNATURE_UNITS = 8,
};

static unsigned small_primes[SIEVE_LIMIT / 2], small_count;

static void start(char **args)
{
	(void)args;
	for (unsigned number = 3; number < SIEVE_LIMIT; number += 2) {
		unsigned i = 0;
		while (i < small_count && number % small_primes[i] != 0)
			i++;
		if (i == small_count)
			small_primes[small_count++] = number;
	}
}

/* Fermat's test. A composite number that passed it would give a wrong signature. */
static int is_prime(const uint64_t *candidate)
{
	uint64_t power[PRIME_LIMBS], two[PRIME_LIMBS] = { 2 };
	big_power(power, 2, candidate, candidate, PRIME_LIMBS);
	return memcmp(power, two, sizeof two) == 0;
}

/* Finds a prime whose two top bits are set, and returns the number of tests that this took. */
static unsigned find_prime(uint64_t *prime, uint64_t key)
{
	unsigned rests[SIEVE_LIMIT / 2], tests = 0;
	pattern_fill(prime, PRIME_LIMBS, key);
	prime[0] |= 1;
	prime[PRIME_LIMBS - 1] |= 3ULL << 62;
	for (unsigned i = 0; i < small_count; i++)
		rests[i] = (unsigned)big_divide(NULL, prime, small_primes[i], PRIME_LIMBS);
	for (unsigned offset = 0;; offset += 2, big_scale(prime, 1, 2, PRIME_LIMBS)) {
		unsigned i = 0;
		while (i < small_count && (rests[i] + offset) % small_primes[i] != 0)
			i++;
		if (i < small_count || big_divide(NULL, prime, EXPONENT, PRIME_LIMBS) == 1)
			continue;
		tests++;
		if (is_prime(prime))
			return tests;
	}
}

/* Turns the totient into the private exponent (k * totient + 1) / EXPONENT, for the k that leaves no remainder. */
static void invert_exponent(uint64_t x[MAX_LIMBS + 1])
{
	uint64_t rest = big_divide(NULL, x, EXPONENT, MAX_LIMBS), k = 1;
	while ((k * rest + 1) % EXPONENT != 0)
		k++;
	x[MAX_LIMBS] = big_scale(x, k, 1, MAX_LIMBS);
	big_divide(x, x, EXPONENT, MAX_LIMBS + 1);
}

static char *add_hex(char *text, const uint64_t *x)
{
	*text++ = ' ';
	for (int i = MAX_LIMBS - 1; i >= 0; i--)
		text += sprintf(text, "%016llx", (unsigned long long)x[i]);
	return text;
}

static unsigned step(uint64_t number)
{
	uint64_t p[PRIME_LIMBS], q[PRIME_LIMBS], modulus[MAX_LIMBS], exponent[MAX_LIMBS + 1], signature[MAX_LIMBS];
	unsigned tests = find_prime(p, mix(number, 1)) + find_prime(q, mix(number, 2));
	big_multiply(modulus, p, q, PRIME_LIMBS);
	p[0]--;
	q[0]--;
	big_multiply(exponent, p, q, PRIME_LIMBS);
	invert_exponent(exponent);
	big_power(signature, seed << 32 | number, exponent, modulus, MAX_LIMBS);
	add_hex(add_hex(proof, modulus), signature);
	return tests + SIGNATURE_UNITS;
}

const struct workload keys_workload = { "keys", 0, start, step, NULL };
