/* Finds the fields of /proc/PID/stat. It is a header, because the preloaded libraries link no other shared code. */
#ifndef PLUMPOS_PROCESS_STAT_H
#define PLUMPOS_PROCESS_STAT_H

#include <string.h>

/* The numbers are those of proc_pid_stat(5). */
enum stat_field {
	STAT_STATE = 3,
	STAT_PARENT = 4,
	STAT_START_TIME = 22,
	STAT_START_CODE = 26,
	STAT_END_CODE = 27,
	STAT_START_STACK = 28,
	STAT_CPU = 39,
	STAT_START_DATA = 45,
	STAT_END_DATA = 46,
	STAT_START_BRK = 47,
	STAT_ARG_START = 48,
	STAT_ARG_END = 49,
	STAT_ENV_START = 50,
	STAT_ENV_END = 51,
};

/* Returns the text from this field on, or "" if there is none. The process's name may contain spaces and ')'. */
static inline const char *stat_text(const char *line, enum stat_field field)
{
	const char *at = line == NULL ? NULL : strrchr(line, ')');
	for (int number = 2; at != NULL && number < (int)field; number++)
		at = strchr(at + 1, ' ');
	return at == NULL ? "" : at + 1;
}

/* Returns 0 for a missing field. */
static inline unsigned long long stat_number(const char *line, enum stat_field field)
{
	unsigned long long value = 0;
	for (const char *at = stat_text(line, field); *at >= '0' && *at <= '9'; at++)
		value = value * 10 + (unsigned)(*at - '0');
	return value;
}

#endif
