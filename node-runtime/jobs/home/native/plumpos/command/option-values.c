/* Checks the values of the options of `run`. */
#include "option-values.h"

#include <stdlib.h>
#include <string.h>

#include "native/records.h"

/* Parses a positive integer with an optional unit, such as 512M or 2G. Fractions such as 1.5G are not supported. */
static long long read_scaled(const char *text, const char *units, const long long *factors)
{
	char number[32];
	size_t digits = strspn(text, "0123456789");
	const char *unit = text[digits] == 0 ? NULL : strchr(units, text[digits]);
	if (digits == 0 || digits >= 16 || (text[digits] != 0 && (unit == NULL || text[digits + 1] != 0)))
		return -1;
	memcpy(number, text, digits);
	number[digits] = 0;
	long long value;
	return __builtin_mul_overflow(atoll(number), unit == NULL ? 1 : factors[unit - units], &value) || value == 0 ? -1 : value;
}

long long read_size(const char *text)
{
	static const long long factors[] = { 1LL << 10, 1LL << 20, 1LL << 30, 1LL << 40, 1LL << 10 };
	return read_scaled(text, "KMGTk", factors);
}

long long read_time(const char *text)
{
	static const long long factors[] = { 1, 60, 3600, 86400 };
	return read_scaled(text, "smhd", factors);
}

/* Each checkpoint pauses the job and is written to home's disk, so a shorter interval would cost more than it saves. */
long long read_interval(const char *text)
{
	long long seconds = read_time(text);
	return seconds < 10 ? -1 : seconds;
}

/* Checks the port of [ADDR:]PORT. The agent checks the address. */
long long check_publish(const char *text)
{
	const char *colon = strrchr(text, ':');
	long port = read_number(colon == NULL ? text : colon + 1, 65535);
	return port < 1 || colon == text ? -1 : 0;
}

long long read_port(const char *text)
{
	long long port = read_number(text, 65535);
	return port < 1 ? -1 : port;
}

long long check_any(const char *text)
{
	return *text == 0 || strpbrk(text, " \t\n") != NULL ? -1 : 0;
}

long long read_count(const char *text)
{
	long count = read_number(text, 4096);
	return count < 1 ? -1 : count;
}

long long read_cores(const char *text)
{
	return strcmp(text, "all") == 0 ? 0 : read_count(text);
}

long long check_net(const char *text)
{
	return strcmp(text, "host") == 0 ? 0 : -1;
}

long long check_decay(const char *text)
{
	return strcmp(text, "no") == 0 || strcmp(text, "slow") == 0 || strcmp(text, "fast") == 0 ? 0 : -1;
}

long long check_needs(const char *text)
{
	return strcmp(text, "i586") == 0 || strcmp(text, "i686") == 0 || strcmp(text, "sse2") == 0 ? 0 : -1;
}
