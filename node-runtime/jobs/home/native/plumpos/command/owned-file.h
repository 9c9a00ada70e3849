/* Reads a small file that another user may have planted. common/cli/owned-file.ts does the same. */
#ifndef PLUMPOS_OWNED_FILE_H
#define PLUMPOS_OWNED_FILE_H

#include <stddef.h>

struct owned_file {
	/* Why the file is not to be obeyed, as the rest of a sentence that starts with its name. Empty if it is. */
	char distrust[64];
	/* Allocated, and followed by a NUL. NULL if the file cannot be read, for the reason in `error`. */
	char *bytes;
	size_t length;
	const char *error;
	/* 0 for a directory, a FIFO, a device or a broken link. */
	int may_have_text;
};

/*
 * Reads a regular file of at most 1 MiB, and never blocks. The file and a link to it must belong to the caller, to root
 * or, for root, to the user who called sudo. With `checks_mode`, a file that others may write is distrusted too.
 * Returns 0 if there is no such file, and otherwise 1.
 */
int owned_file_read(struct owned_file *file, const char *path, int checks_mode);

#endif
