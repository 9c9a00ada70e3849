/* The servers of one user lend each other the descriptors that hold locks. */
#define _GNU_SOURCE
#include "loans.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "../control.h"
#include "holders.h"

unsigned server_port;

int loans_lend(uint64_t secret)
{
	LIST_EACH (link, &all_holders) {
		struct holder *holder = LIST_ITEM(link, struct holder, by_server);
		if (secret != 0 && holder->secret == secret) {
			holder->is_shared = 1;
			return fcntl(holder->fd, F_DUPFD_CLOEXEC, 0);
		}
	}
	errno = ENOLCK;
	return -1;
}

int loans_borrow(const struct node *node, const struct homefs_ticket *ticket, int *fd)
{
	struct control_message message = { .type = CONTROL_BORROW, .secret = ticket->secret };
	struct file_state state;
	int error = control_call(FD_PATH((int)ticket->port), &message, fd);
	if (error != 0)
		return error;
	error = file_state_at(*fd, "", &state) < 0 ? errno : 0;
	if (error != 0 || !node_matches(node, &state)) {
		close(*fd);
		*fd = -1;
	}
	return error;
}
