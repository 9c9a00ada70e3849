/* Spares a dump the search for tracked connections in a network namespace that has none. */
#ifndef DUMP_CONNECTIONS_H
#define DUMP_CONNECTIONS_H

#include <fcntl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include "native/raw-call.h"

static int tracks_no_connection(void)
{
	char count[2] = "";
	long file = call(SYS_open, (long)"/proc/sys/net/netfilter/nf_conntrack_count", O_RDONLY | O_CLOEXEC, 0, 0);
	if (file < 0)
		return 0;
	call(SYS_read, file, (long)count, sizeof count, 0);
	call(SYS_close, file, 0, 0, 0);
	return count[0] == '0' && count[1] == '\n';
}

/*
 * To list the connections of one namespace, the kernel walks the hash table of the whole machine, which takes over 10
 * ms on a PC with 4 GB. If there are none, this turns the request into one for the expected connections, whose list is
 * then empty as well, and whose table is small.
 */
static void skip_empty_connection_table(const struct msghdr *message)
{
	const struct sockaddr_nl *to = message->msg_name;
	if (to == NULL || message->msg_namelen != sizeof *to || to->nl_family != AF_NETLINK ||
	    message->msg_iovlen != 1 || message->msg_iov->iov_len != NLMSG_LENGTH(sizeof(struct nfgenmsg)))
		return;
	struct nlmsghdr *request = message->msg_iov->iov_base;
	if (request->nlmsg_type == (NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET) && tracks_no_connection())
		request->nlmsg_type = NFNL_SUBSYS_CTNETLINK_EXP << 8 | IPCTNL_MSG_EXP_GET;
}

#endif
