/* Read and write helpers that handle signals and short counts, and little-endian integers. */
#ifndef PLUMPOS_IO_H
#define PLUMPOS_IO_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Writes all bytes, and waits if the descriptor is full. Returns -1 with errno if the other side is gone. */
int write_all(int fd, const void *bytes, size_t length);

/* Like read(2), but retries on EINTR. */
ssize_t read_some(int fd, void *bytes, size_t capacity);

uint32_t get_u32le(const unsigned char *bytes);
void put_u32le(unsigned char *bytes, uint32_t value);
uint64_t get_u64le(const unsigned char *bytes);
void put_u64le(unsigned char *bytes, uint64_t value);

/*
 * Reads to the end of the file. Returns an allocated buffer with an extra NUL at its end, or NULL with errno (E2BIG if
 * the data exceeds about `max` bytes).
 */
char *read_whole(int fd, size_t max, size_t *length);

/* Reads the start of a file of /proc into `text` and returns that. It is empty on failure. */
char *read_text(const char *path, char *text, size_t capacity);

/* Copies a file to a new file with the given mode. Returns -1 with errno (EEXIST if the target exists). */
int copy_file(const char *from, const char *to, mode_t mode);

#endif
