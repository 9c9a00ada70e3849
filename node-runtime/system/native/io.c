/* Read and write helpers that handle signals and short counts, and little-endian integers. */
#include "io.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

int write_all(int fd, const void *bytes, size_t length)
{
	const unsigned char *next = bytes;
	while (length > 0) {
		ssize_t n = write(fd, next, length);
		if (n > 0) {
			next += n;
			length -= (size_t)n;
		} else if (n < 0 && errno == EAGAIN) {
			struct pollfd wait = { .fd = fd, .events = POLLOUT };
			if (poll(&wait, 1, 1000) > 0 && (wait.revents & (POLLHUP | POLLERR)))
				return -1;
		} else if (n < 0 && errno != EINTR) {
			return -1;
		}
	}
	return 0;
}

ssize_t read_some(int fd, void *bytes, size_t capacity)
{
	ssize_t n;
	do
		n = read(fd, bytes, capacity);
	while (n < 0 && errno == EINTR);
	return n;
}

uint32_t get_u32le(const unsigned char *bytes)
{
	return (uint32_t)bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 | (uint32_t)bytes[3] << 24;
}

void put_u32le(unsigned char *bytes, uint32_t value)
{
	for (int i = 0; i < 4; i++)
		bytes[i] = (unsigned char)(value >> (8 * i));
}

uint64_t get_u64le(const unsigned char *bytes)
{
	return get_u32le(bytes) | (uint64_t)get_u32le(bytes + 4) << 32;
}

void put_u64le(unsigned char *bytes, uint64_t value)
{
	put_u32le(bytes, (uint32_t)value);
	put_u32le(bytes + 4, (uint32_t)(value >> 32));
}

char *read_whole(int fd, size_t max, size_t *length)
{
	size_t capacity = 4096;
	char *bytes = malloc(capacity);
	ssize_t n = 1;
	for (*length = 0; bytes != NULL && n > 0; *length += n > 0 ? (size_t)n : 0) {
		if (*length + 1 == capacity) {
			char *larger = capacity > max ? NULL : realloc(bytes, capacity *= 2);
			if (larger == NULL) {
				free(bytes);
				errno = E2BIG;
				return NULL;
			}
			bytes = larger;
		}
		n = read_some(fd, bytes + *length, capacity - 1 - *length);
	}
	if (bytes != NULL)
		bytes[*length] = 0;
	return bytes;
}

int copy_file(const char *from, const char *to, mode_t mode)
{
	struct stat state;
	int in = open(from, O_RDONLY | O_CLOEXEC);
	int out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	int copied = out >= 0 && fstat(in, &state) == 0 && fchmod(out, mode) == 0 && sendfile(out, in, NULL, (size_t)state.st_size) == state.st_size;
	int error = errno;
	close(in);
	close(out);
	errno = error;
	return copied ? 0 : -1;
}

char *read_text(const char *path, char *text, size_t capacity)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t length = read_some(fd, text, capacity - 1);
	close(fd);
	text[length < 0 ? 0 : length] = 0;
	return text;
}
