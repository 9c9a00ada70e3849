/* A growable text buffer, used to build requests. */
#ifndef PLUMPOS_TEXT_H
#define PLUMPOS_TEXT_H

#include <stddef.h>

struct text {
	char *bytes;
	size_t length, capacity;
	int failed; /* an append failed, so the contents must not be used */
};

void text_add(struct text *text, const char *bytes, size_t length);

/* Appends a printf-formatted `key=value` record and its terminating NUL. */
void text_record(struct text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
