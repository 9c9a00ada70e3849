/* Writes the bytes that a mapping on the host has changed into home's file, and no others. */
#ifndef HOMEFS_MERGE_H
#define HOMEFS_MERGE_H

#include "handles.h"
#include "request.h"

/*
 * Applies the data of an OPCODE_MERGE request. Returns 0 or an errno. With HOMEFS_PAGE_CONFLICT it has left a page
 * alone, and has written the others. Unless it is NULL, `has_used_mutex` is set if the host seems to have done that.
 */
int merge_changes(const struct handle *handle, const struct request *request, int *has_used_mutex);

/* Reads the page that contains the offset, with zeros beyond the end of the file. Returns 0 or an errno. */
int merge_read_page(int fd, uint64_t offset, uint8_t page[PAGE_BYTES]);

#endif
