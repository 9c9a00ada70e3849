/* Finds the numbers in a text that may be PIDs. */
#ifndef PLUMPOS_PID_TEXT_H
#define PLUMPOS_PID_TEXT_H

#include <stdint.h>

/* A larger file is not searched. */
enum { MAX_PID_TEXT = 4096 };
/* Linux gives lower PIDs out only during the boot, and mostly to its own threads. */
enum { FIRST_REUSED_PID = 300 };

/* Returns the next decimal number that can be a PID other than 1, or 0 at the end of the text. */
static inline uint32_t next_pid(const char **text, const char *end)
{
	while (*text < end) {
		uint32_t number = 0;
		for (; *text < end && **text >= '0' && **text <= '9'; ++*text)
			number = number > MAX_PID ? number : number * 10 + (uint32_t)(**text - '0');
		*text += *text < end;
		if (number > 1 && number <= MAX_PID)
			return number;
	}
	return 0;
}

#endif
