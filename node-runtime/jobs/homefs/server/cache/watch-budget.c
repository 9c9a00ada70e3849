/*
 * Divides a quarter of the user's inotify instances and watches among all of her servers. A server holds an instance,
 * or a share of the watches, by binding an abstract socket. The kernel frees that when the server dies.
 */
#define _GNU_SOURCE
#include "watch-budget.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "../../process.h"

enum { MAX_INSTANCES = 64, MAX_WATCHES = 1 << 16 };

/* There are as many shares as instances, so that every server can get one. */
static unsigned total, held, fair, share_size;
static int instance = -1, shares[MAX_INSTANCES], may_find_share;

static struct sockaddr_un address_of(const char *kind, unsigned number)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "homefs %s %u %u", kind, getuid(), number);
	return address;
}

static int take(const char *kind)
{
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	for (unsigned number = 0; number < total; number++) {
		struct sockaddr_un address = address_of(kind, number);
		if (bind(fd, (struct sockaddr *)&address, sizeof address) == 0)
			return fd;
	}
	close(fd);
	return -1;
}

static unsigned count_servers(int wakes)
{
	unsigned count = 0;
	int probe = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	for (unsigned number = 0; number < total; number++) {
		struct sockaddr_un address = address_of("instance", number);
		int exists = connect(probe, (struct sockaddr *)&address, sizeof address) == 0;
		if (exists && wakes)
			send(probe, "", 1, 0);
		count += (unsigned)exists;
	}
	close(probe);
	return count == 0 ? 1 : count;
}

static unsigned quarter_of(const char *setting, unsigned max)
{
	unsigned quarter = read_setting(setting) / 4;
	return quarter < max ? quarter : max;
}

int budget_join(void)
{
	total = quarter_of("/proc/sys/fs/inotify/max_user_instances", MAX_INSTANCES);
	if ((instance = take("instance")) >= 0)
		count_servers(1);
	return instance;
}

void budget_leave(void)
{
	while (held > 0)
		close(shares[--held]);
	close(instance);
	instance = -1;
	fair = 0;
}

unsigned budget_review(void)
{
	char byte;
	if (instance < 0)
		return 0;
	while (recv(instance, &byte, 1, 0) >= 0)
		continue;
	share_size = quarter_of("/proc/sys/fs/inotify/max_user_watches", MAX_WATCHES) / total;
	fair = total / count_servers(0);
	may_find_share = 1;
	return fair * share_size;
}

int budget_cover(unsigned watches)
{
	while (held > fair && (held - 1) * share_size >= watches)
		close(shares[--held]);
	/* A stopped server keeps more than its part. The next review allows another try. */
	while (held < fair && held * share_size < watches && may_find_share)
		held += (unsigned)(may_find_share = (shares[held] = take("share")) >= 0);
	return (held < fair ? held : fair) * share_size >= watches;
}
