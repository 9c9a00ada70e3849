/*
 * Only the kernel that has bound a socket file can connect to it. On every other member a connection is refused, which
 * programs take as the sign to remove the file. See docs/internals/unreached.md.
 */
#define _GNU_SOURCE
#include "sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../cache/host-cache.h"
#include "../confined/grant-paths.h"
#include "../deputies.h"
#include "../entries.h"
#include "../loans.h"
#include "../notes.h"
#include "claims.h"
#include "native/clock.h"

enum { CLIENT_MS = 2000, MAX_NAME_BYTES = sizeof((struct sockaddr_un){ 0 }.sun_path) };

/* A datagram socket finds out whether the file is bound, and its listener notices nothing. */
static int is_bound(int file)
{
	struct sockaddr_un address = { AF_UNIX, "" };
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	snprintf(address.sun_path, sizeof address.sun_path, "%d", file);
	int is_found =
		connect(fd, (struct sockaddr *)&address, sizeof address) == 0 || errno == EPROTOTYPE || errno == EPERM;
	close(fd);
	return is_found;
}

/* Root replaces the socket files of a job that it restores. */
static int is_out_of_reach(const struct request *request, int file, const struct identity *identity)
{
	if (request->head->uid != getuid() || !is_bound(file))
		return 0;
	struct claim_owner owner = claim_owner_of(identity);
	return owner.job == 0 ||
	       (owner.port != server_port && owner.job != request->head->gid && deputy_runs(owner.job));
}

void sockets_note_lookup(const struct request *request)
{
	char path[PATH_BYTES];
	struct node *found = request->subject;
	/* The host keeps the names of a system directory, so only its first job would get the note. */
	if (!request->node->cache->is_system && is_out_of_reach(request, node_fd(found), &found->identity))
		note_add(request->head->gid, "socket", job_path_of(found, NULL, path));
}

static int refuse_removal(const struct request *request, struct node *directory, const char *name)
{
	char path[PATH_BYTES];
	struct file_state state;
	if (directory == NULL || file_state_at(node_fd(directory), name, &state) < 0 || !S_ISSOCK(state.identity.type))
		return 0;
	int file = openat(directory->fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int refuses = is_out_of_reach(request, file, &state.identity);
	close(file);
	if (refuses)
		note_failure(request->head->gid, "listener", job_path_of(directory, name, path));
	return refuses;
}

int sockets_remove(struct request *request)
{
	return refuse_removal(request, request->node, request->name) ? -EBUSY : entries_remove(request);
}

int sockets_rename(struct request *request)
{
	const struct fuse_rename2_in *in = request->body;
	int replaces = request->head->opcode == FUSE_RENAME || in->flags == 0;
	uint64_t directory = ((const struct fuse_rename_in *)request->body)->newdir;
	if (replaces && refuse_removal(request, node_at(request->ticket.volume, directory), request->second))
		return -EBUSY;
	return entries_rename(request);
}

/* A program that only tests the socket sends nothing and closes it at once. Any other one needs the job. */
static void turn_away(struct claim *claim)
{
	claim_take_record(claim);
	for (;;) {
		if (claim->client < 0) {
			claim->client = accept4(claim->held, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
			claim->client_deadline = monotonic_ms() + CLIENT_MS;
		}
		if (claim->client < 0)
			return;
		struct pollfd client = { claim->client, POLLIN, 0 };
		poll(&client, 1, 0);
		int has_sent = recv(client.fd, &(char){ 0 }, 1, MSG_PEEK) > 0, waits = !(client.revents & POLLHUP);
		if (waits && !has_sent && !claim->is_ending && time_until(claim->client_deadline) > 0)
			return;
		if (waits || has_sent)
			claim_fail(claim, claim->job, "client");
		close(claim->client);
		claim->client = -1;
	}
}

/* Returns -1 with errno. A name that fills the address needs a process whose working directory is the socket's. */
static int bind_at(int fd, int directory, const char *name)
{
	struct sockaddr_un address = { AF_UNIX, "" };
	int status;
	if ((size_t)snprintf(address.sun_path, MAX_NAME_BYTES, "%d/%s", directory, name) < MAX_NAME_BYTES)
		return bind(fd, (struct sockaddr *)&address, sizeof address);
	memset(address.sun_path, 0, MAX_NAME_BYTES);
	memcpy(address.sun_path, name, strnlen(name, MAX_NAME_BYTES));
	pid_t child = fork();
	if (child == 0)
		_exit(fchdir(directory) < 0 || bind(fd, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0);
	if (child < 0 || waitpid(child, &status, 0) < 0)
		return -1;
	errno = WIFEXITED(status) ? WEXITSTATUS(status) : EIO;
	return status == 0 ? 0 : -1;
}

/* The server listens at home in the job's place. A name that is too long for bind(2) comes from a copy of a socket. */
int sockets_make_node(struct request *request)
{
	const struct fuse_mknod_in *in = request->body;
	if (!S_ISSOCK(in->mode) || strlen(request->name) > MAX_NAME_BYTES || !deputy_runs(request->head->gid))
		return entries_make_node(request);
	int fd = claims_have_room() ? socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;
	if (fd < 0)
		return -ENFILE;
	umask((in->umask | ~in->mode) & 0777);
	int status = bind_at(fd, request->fd, request->name) < 0 ? -1 : listen(fd, SOMAXCONN);
	int result = status < 0 && errno == EADDRINUSE ? -EEXIST : entries_answer_if_made(request, status);
	struct claim *claim = result < 0 ? NULL : claim_add(request->head->gid, request->subject, turn_away);
	if (claim == NULL) {
		close(fd);
		return result;
	}
	claim->held = fd;
	claim_take_record(claim);
	return result;
}
