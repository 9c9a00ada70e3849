/* NUL-terminated `key=value` records, the format of job specifications and run requests. */
#ifndef PLUMPOS_RECORDS_H
#define PLUMPOS_RECORDS_H

#include <stddef.h>

struct records {
	char *next, *end;
};

struct record {
	char *key, *value;
};

/* Splits the next record in place. Returns 1, 0 at the end, or -1 for a malformed record. */
int records_next(struct records *records, struct record *record);

/* Parses a decimal integer in [0, max]. Returns -1 for anything else. */
long long read_number(const char *text, long long max);

/* Terminates `text` at the first `cut` character and returns the rest, or NULL if there is no such character. */
char *cut_at(char *text, char cut);

#endif
