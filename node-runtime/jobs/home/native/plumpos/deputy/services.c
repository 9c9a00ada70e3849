/*
 * Connects a job to its home's local services. The deputy decides about every connection and makes it as the user, so a
 * host reaches only these ports, and only for as long as it has the job.
 */
#define _GNU_SOURCE
#include "services.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/clock.h"
#include "native/tunnel.h"
#include "native/unix.h"
#include "end-report.h"
#include "inner.h"

enum { REFRESH_MS = 1000, TASKS_PER_REFRESH = 2000, STATE_LISTEN = 10 };

struct ports {
	unsigned at[MAX_FORWARDED_PORTS];
	size_t count;
};

static struct ports forwarded, published, announced, refused;
/* It has a bit for each port that the job's command names. */
static unsigned char named[65536 / 8];
static int forwards_agent, shares_network, is_confined, reaches_all, stays;
static long long refresh_at;

static int has(const struct ports *ports, unsigned port)
{
	for (size_t i = 0; i < ports->count; i++)
		if (ports->at[i] == port)
			return 1;
	return 0;
}

static void add(struct ports *ports, unsigned port)
{
	if (ports->count < MAX_FORWARDED_PORTS && !has(ports, port))
		ports->at[ports->count++] = port;
}

void services_name_port(unsigned port)
{
	named[port / 8 % sizeof named] |= (unsigned char)(1 << port % 8);
}

void services_option(const char *record)
{
	const char *colon = strrchr(record, ':');
	if (strncmp(record, "forward=", 8) == 0)
		add(&forwarded, (unsigned)atoi(record + 8));
	else if (strncmp(record, "publish=", 8) == 0)
		add(&published, (unsigned)atoi(colon == NULL ? record + 8 : colon + 1));
	else if (strncmp(record, "named=", 6) == 0)
		services_name_port((unsigned)atoi(record + 6));
	stays |= strcmp(record, "stays=1") == 0;
	reaches_all |= strcmp(record, "allports=1") == 0;
	forwards_agent |= strcmp(record, "sshagent=1") == 0;
	shares_network |= strcmp(record, "net=host") == 0;
	is_confined |= strcmp(record, "confined=1") == 0;
}

int services_share_memory(void)
{
	return stays;
}

int services_are_confined(void)
{
	return is_confined;
}

/* A loopback address, in network order. `rank` is 0 for none, and the highest one wins if a port has several. */
struct service {
	int rank, family;
	uint32_t ipv4;
};

enum { RANK_OTHER_IPV4 = 1, RANK_IPV6, RANK_LOCALHOST };

static struct service ipv4_service(uint32_t address)
{
	if (address == 0 || address == htonl(INADDR_LOOPBACK))
		return (struct service){ RANK_LOCALHOST, AF_INET, htonl(INADDR_LOOPBACK) };
	/* A program that binds to the host name listens on 127.0.1.1 under Debian. */
	return (struct service){ ntohl(address) >> 24 == IN_LOOPBACKNET ? RANK_OTHER_IPV4 : 0, AF_INET, address };
}

/* Returns the loopback address at which the socket accepts connections. */
static struct service service_of(const struct inet_diag_msg *socket)
{
	const uint32_t *address = socket->id.idiag_src;
	if (socket->idiag_family == AF_INET)
		return ipv4_service(address[0]);
	if (address[0] == 0 && address[1] == 0 && address[2] == htonl(0xffff)) /* IPv4-mapped, as Java uses */
		return ipv4_service(address[3]);
	int is_loopback = (address[0] | address[1] | address[2]) == 0 && (address[3] == 0 || address[3] == htonl(1));
	return (struct service){ is_loopback ? RANK_IPV6 : 0, AF_INET6, 0 };
}

/* The result of a search: all ports, and the best address of the wanted one. */
struct search {
	struct ports ports;
	unsigned wanted;
	struct service found;
};

static void note_listener(const struct inet_diag_msg *socket, struct search *search)
{
	struct service service = service_of(socket);
	unsigned port = ntohs(socket->id.idiag_sport);
	/* In the network of an outer job, every listener is the user's or stands for one of hers at home. */
	int is_own = socket->idiag_uid == geteuid() || inner_is_active();
	/* The job itself must be able to bind a port that it publishes. */
	if (service.rank == 0 || !is_own || has(&published, port))
		return;
	add(&search->ports, port);
	if (port == search->wanted && service.rank > search->found.rank)
		search->found = service;
}

/* Lists the user's listening ports with sock_diag(7). /proc/net/tcp would walk the table of all connections too. */
static void find_listeners(struct search *search)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req body;
	} request = { { .nlmsg_len = sizeof request, .nlmsg_type = TCPDIAG_GETSOCK, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
		      { .idiag_states = 1 << STATE_LISTEN } };
	static long buffer[1024];
	int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	int is_done = send(fd, &request, sizeof request, 0) < 0;
	while (!is_done) {
		ssize_t left = recv(fd, buffer, sizeof buffer, 0);
		is_done = left <= 0;
		for (struct nlmsghdr *message = (void *)buffer; !is_done && NLMSG_OK(message, left); message = NLMSG_NEXT(message, left)) {
			is_done = message->nlmsg_type != TCPDIAG_GETSOCK;
			if (!is_done)
				note_listener(NLMSG_DATA(message), search);
		}
	}
	close(fd);
}

static struct ports reachable_ports(void)
{
	struct search search = { .ports = forwarded };
	find_listeners(&search);
	return search.ports;
}

void services_describe(struct text *request)
{
	if (shares_network)
		return;
	memset(named, 0, sizeof named);
	for (size_t at = 0; at < request->length; at += strlen(request->bytes + at) + 1)
		if (strncmp(request->bytes + at, "named=", 6) == 0)
			services_option(request->bytes + at);
	announced = reachable_ports();
	/* The request carries the first list. A captured or resumed job skips this call, and gets its list at once. */
	refresh_at = monotonic_ms() + REFRESH_MS;
	for (size_t i = forwarded.count; i < announced.count; i++)
		text_record(request, "forward=%u", announced.at[i]);
}

static int connect_loopback(struct service service, unsigned port)
{
	int family = service.family;
	struct sockaddr_in ipv4 = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr = { service.ipv4 } };
	struct sockaddr_in6 ipv6 = { .sin6_family = AF_INET6, .sin6_port = ipv4.sin_port, .sin6_addr = IN6ADDR_LOOPBACK_INIT };
	int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int result = family == AF_INET ? connect(fd, (struct sockaddr *)&ipv4, sizeof ipv4) : connect(fd, (struct sockaddr *)&ipv6, sizeof ipv6);
	if (result == 0 || errno == EINPROGRESS)
		return fd;
	close(fd);
	return -1;
}

/* A confined job's host may have written the script that names a port. */
static int may_reach(unsigned port)
{
	return stays || reaches_all || has(&forwarded, port) || (!is_confined && (named[port / 8 % sizeof named] >> port % 8 & 1));
}

static int refuse(unsigned port)
{
	char text[200], variable[64] = "";
	/* `plumpos sh` and a captured process take no options. */
	if (!is_confined)
		snprintf(variable, sizeof variable, ", or export NEEDS_PORT=%u", port);
	snprintf(text, sizeof text, "the job fails, because it tried to reach your port %u, which it was not given (add --forward %u%s)", port, port, variable);
	if (!has(&refused, port) && refused.count < MAX_FORWARDED_PORTS)
		ask_note_refusal(text);
	add(&refused, port);
	return -1;
}

/* The owner of a port is checked for each connection, because another user may have taken it since it was announced. */
static int connect_service(unsigned port)
{
	struct search search = { .wanted = port };
	const char *agent = getenv("SSH_AUTH_SOCK");
	if (port == PORT_SSH_AGENT)
		return forwards_agent && agent != NULL ? unix_connect(agent, SOCK_NONBLOCK) : -1;
	find_listeners(&search);
	if (search.found.rank > 0)
		return may_reach(port) ? connect_loopback(search.found, port) : refuse(port);
	return has(&forwarded, port) ? connect_loopback(ipv4_service(0), port) : -1;
}

void services_open(void)
{
	tunnel_open((struct tunnel_end){ .out = &sources[CHANNEL_TUNNEL_IN], .in = &sinks[CHANNEL_TUNNEL_OUT], .connect = connect_service });
}

void services_announce_again(void)
{
	announced.count = SIZE_MAX;
}

/* Each deputy lists the ports for itself. Where thousands of them run, they take longer pauses to bound their total cost. */
static long refresh_interval(void)
{
	struct sysinfo machine;
	return sysinfo(&machine) < 0 ? REFRESH_MS : REFRESH_MS * (1L + machine.procs / TASKS_PER_REFRESH);
}

long services_refresh(void)
{
	long long now = monotonic_ms();
	if (shares_network)
		return -1;
	if (now < refresh_at)
		return refresh_at - now;
	struct ports current = reachable_ports();
	int has_changed = current.count != announced.count || memcmp(current.at, announced.at, current.count * sizeof *current.at) != 0;
	if (has_changed && tunnel_send_ports(current.at, current.count))
		announced = current;
	refresh_at = now + refresh_interval();
	return refresh_at - now;
}
