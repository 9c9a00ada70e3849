/* Asks another host for a block. That host is not trusted, and may be slow or gone. */
#define _GNU_SOURCE
#include "asking.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/clock.h"
#include "peer-sockets.h"

enum { MAX_IDLE = 64, MAX_SKIPPED = 64 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
/* The open connections that no thread uses. A holder of 0 marks a free entry. */
static struct idle_connection {
	uint64_t holder;
	long long usable_until;
	int fd;
} idle[MAX_IDLE];
/* Home stops naming a holder after its fault, but other notes for it may have arrived by then. */
static struct skipped_holder {
	uint64_t holder;
	long long until;
} skipped[MAX_SKIPPED];

static int is_skipped(uint64_t holder)
{
	int is_found = 0;
	pthread_mutex_lock(&mutex);
	for (const struct skipped_holder *each = skipped; each < skipped + MAX_SKIPPED; each++)
		is_found |= each->holder == holder && time_until(each->until) > 0;
	pthread_mutex_unlock(&mutex);
	return is_found;
}

static void skip(uint64_t holder)
{
	static unsigned next;
	pthread_mutex_lock(&mutex);
	skipped[next++ % MAX_SKIPPED] = (struct skipped_holder){ holder, monotonic_ms() + SKIP_MS };
	pthread_mutex_unlock(&mutex);
}

/* Returns -1 if there is none. It also closes those that their holders are about to close. */
static int take_idle(uint64_t holder)
{
	int fd = -1;
	long long now = monotonic_ms();
	pthread_mutex_lock(&mutex);
	for (struct idle_connection *each = idle; each < idle + MAX_IDLE; each++) {
		if (each->holder != 0 && each->usable_until <= now)
			close(each->fd);
		else if (each->holder == holder && fd < 0)
			fd = each->fd;
		else
			continue;
		each->holder = 0;
	}
	pthread_mutex_unlock(&mutex);
	return fd;
}

static void keep_idle(uint64_t holder, int fd)
{
	struct idle_connection *entry = idle;
	pthread_mutex_lock(&mutex);
	while (entry < idle + MAX_IDLE && entry->holder != 0)
		entry++;
	if (entry < idle + MAX_IDLE)
		*entry = (struct idle_connection){ holder, monotonic_ms() + PEER_IDLE_MS / 2, fd };
	else
		close(fd);
	pthread_mutex_unlock(&mutex);
}

/* The first send waits for the connection. */
static int connect_to(const struct block_note *note)
{
	struct sockaddr_in6 address = { .sin6_family = AF_INET6, .sin6_addr = note->holder_address };
	address.sin6_port = htons((uint16_t)note->holder_port);
	int fd = peer_socket(SOCK_NONBLOCK);
	if (connect(fd, (struct sockaddr *)&address, sizeof address) == 0 || errno == EINPROGRESS)
		return fd;
	close(fd);
	return -1;
}

enum ask_result ask_on(int fd, const struct block_note *note, void *data)
{
	uint8_t answer = BLOCK_WAIT, digest[DIGEST_BYTES];
	size_t length = note->ticket.place.length;
	if (peer_send(fd, &note->ticket, sizeof note->ticket) < 0)
		return ASK_FAULT;
	for (int waits = 0; answer == BLOCK_WAIT; waits++)
		if (waits > MAX_BLOCK_WAITS || peer_receive(fd, &answer, 1, PEER_TIMEOUT_MS) < 0)
			return ASK_FAULT;
	if (answer == BLOCK_MISSING)
		return ASK_MISSING;
	if (answer != BLOCK_FOUND || peer_receive(fd, data, length, PEER_TIMEOUT_MS) < 0)
		return ASK_FAULT;
	block_digest(data, length, digest);
	return memcmp(digest, note->digest, sizeof digest) == 0 ? ASK_FOUND : ASK_FAULT;
}

enum ask_result ask_holder(const struct block_note *note, void *data)
{
	uint64_t holder = note->reread.holder;
	if (is_skipped(holder))
		return ASK_FAULT;
	int fd = take_idle(holder);
	if (fd < 0)
		fd = connect_to(note);
	enum ask_result result = fd < 0 ? ASK_FAULT : ask_on(fd, note, data);
	if (result == ASK_FOUND)
		keep_idle(holder, fd);
	else
		close(fd);
	if (result == ASK_FAULT)
		skip(holder);
	return result;
}
