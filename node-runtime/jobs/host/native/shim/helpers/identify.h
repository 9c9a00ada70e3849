/* Tells files apart from later ones of the same name. */
#ifndef SHIM_IDENTIFY_H
#define SHIM_IDENTIFY_H

#include "../spec.h"

/*
 * Looks up each arg= file as the job's user, and prints a line for it: `file INODE IDENTITY SIZE MTIME` for a regular
 * file, `other` for anything else, or `missing`.
 */
int identify_files(struct spec *spec, char **args);

#endif
