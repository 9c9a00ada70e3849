/* Tells files apart from later ones of the same name. */
#ifndef SHIM_IDENTIFY_H
#define SHIM_IDENTIFY_H

#include "../spec.h"
#include "file-state.h"

enum { IDENTITY_BYTES = 64, IDENTIFY_MASK = TYPE_MODE_INODE_SIZE | MODIFICATION_TIME | BIRTH_TIME };

/* `state` was read with IDENTIFY_MASK, and `path` is on the same file system. */
void identity_of(const char *path, const struct file_state *state, char identity[IDENTITY_BYTES]);

/*
 * Looks up each arg= file as the job's user, and prints a line for it: `file INODE IDENTITY SIZE MTIME MODE` for a
 * regular file, `other` for anything else, or `missing`.
 */
int identify_files(struct spec *spec, char **args);

#endif
