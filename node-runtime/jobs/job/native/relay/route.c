/* Authenticates a connection's greeting, and looks up its destination in the routing table. */
#define _GNU_SOURCE
#include "route.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "native/records.h"

/* Splits at single spaces. The last field gets the rest of the line, and missing fields are empty. */
static int split(char *line, char *fields[], int max)
{
	static char nothing[] = "";
	int count = 0;
	for (int i = 0; i < max; i++)
		fields[i] = nothing;
	for (char *next = line; next != NULL && count < max; line = next) {
		next = count + 1 < max ? cut_at(line, ' ') : NULL;
		fields[count++] = line;
	}
	return count;
}

/* Ids become part of a file name, so only hex digits are accepted. */
static int is_id(const char *id)
{
	size_t length = strlen(id);
	return length > 0 && length < 16 && strspn(id, "0123456789abcdef") == length;
}

static int read_entry(const char *direction, const char *id, char *line)
{
	char path[128];
	if (!is_id(id))
		return -1;
	snprintf(path, sizeof path, RELAY_DIR "/%s-%s", direction, id);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : read_some(fd, line, MAX_LINE - 1);
	if (fd >= 0)
		close(fd);
	if (n <= 0)
		return -1;
	line[n] = 0;
	line[strcspn(line, "\n")] = 0;
	return 0;
}

/* Compares in constant time, so that the duration does not reveal how much of a guess is right. */
static int matches_secret(const char *given, const char *secret)
{
	size_t length = strlen(secret);
	unsigned char different = 0;
	if (strlen(given) != length || length == 0)
		return 0;
	for (size_t i = 0; i < length; i++)
		different |= (unsigned char)(given[i] ^ secret[i]);
	return !different;
}

static struct route to_peer(struct route route, char *destination)
{
	char *fields[3];
	route.address.sin6_family = AF_INET6;
	if (split(destination, fields, 3) != 3 || inet_pton(AF_INET6, fields[0], &route.address.sin6_addr) != 1)
		return route;
	snprintf(route.greeting, sizeof route.greeting, "%s %s %s\n", route.id, fields[1], fields[2]);
	route.kind = ROUTE_PEER;
	return route;
}

/* A warning counts only once its file is gone, or the deputy would get it for ever and never reach its job. */
static int take_warning(const char *id, char *text)
{
	char path[128];
	snprintf(path, sizeof path, RELAY_DIR "/warn-%s", id);
	return read_entry("warn", id, text) == 0 && unlink(path) == 0;
}

struct route route_out(char *line, uid_t user)
{
	char entry[MAX_LINE], *given[2], *fields[4];
	struct route route = { .kind = ROUTE_REFUSED };
	split(line, given, 2);
	if (read_entry("out", given[0], entry) < 0 || split(entry, fields, 4) < 3)
		return route;
	if ((user != 0 && read_number(fields[0], UINT32_MAX) != (long)user) || !matches_secret(given[1], fields[1]))
		return route;
	snprintf(route.id, sizeof route.id, "%s", given[0]);
	if (take_warning(route.id, route.text)) {
		route.kind = ROUTE_WARN;
		return route;
	}
	snprintf(route.text, sizeof route.text, "%s", fields[3]);
	if (strcmp(fields[2], "peer") == 0)
		return to_peer(route, fields[3]);
	route.kind = strcmp(fields[2], "local") == 0  ? ROUTE_LOCAL
	             : strcmp(fields[2], "wait") == 0 ? ROUTE_WAIT
	             : strcmp(fields[2], "over") == 0 ? ROUTE_OVER
	                                             : ROUTE_REFUSED;
	return route;
}

struct route route_in(char *line, const struct in6_addr *from)
{
	char entry[MAX_LINE], *given[3], *fields[4];
	struct in6_addr home;
	struct route route = { .kind = ROUTE_REFUSED };
	split(line, given, 3);
	if (read_entry("in", given[0], entry) < 0 || split(entry, fields, 4) != 4)
		return route;
	if (inet_pton(AF_INET6, fields[0], &home) != 1 || memcmp(&home, from, sizeof home) != 0)
		return route;
	if (strcmp(given[1], fields[1]) != 0 || !matches_secret(given[2], fields[2]))
		return route;
	snprintf(route.id, sizeof route.id, "%s", given[0]);
	snprintf(route.text, sizeof route.text, "%s", fields[3]);
	route.kind = ROUTE_LOCAL;
	return route;
}
