/* The requests and answers on the agent's run socket. */
#include "run-socket.h"

#include <errno.h>
#include <sys/socket.h>

#include "native/io.h"
#include "native/records.h"
#include "native/stream.h"

/* Uses MSG_NOSIGNAL, so that an agent that disconnects does not kill us with SIGPIPE. */
int send_all(int fd, const void *bytes, size_t length)
{
	const unsigned char *next = bytes;
	while (length > 0) {
		ssize_t n = send(fd, next, length, MSG_NOSIGNAL);
		if (n <= 0 && !(n < 0 && errno == EINTR))
			return -1;
		next += n > 0 ? n : 0;
		length -= n > 0 ? (size_t)n : 0;
	}
	return 0;
}

int send_request(int fd, const struct text *request)
{
	unsigned char head[4];
	put_u32le(head, (uint32_t)request->length);
	return send_all(fd, head, sizeof head) < 0 ? -1 : send_all(fd, request->bytes, request->length);
}

int read_line(int fd, char *line)
{
	for (int length = 0; length < MAX_LINE; length++) {
		if (read_some(fd, line + length, 1) != 1)
			return -1;
		if (line[length] == '\n') {
			line[length] = 0;
			return length;
		}
	}
	return -1;
}
