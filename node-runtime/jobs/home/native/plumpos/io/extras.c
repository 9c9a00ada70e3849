/* Classifies the inherited descriptors above 2, as from `3>file` or `<(command)`, and connects them to channels. */
#define _GNU_SOURCE
#include "extras.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/channel-table.h"
#include "native/io.h"
#include "native/clues.h"
#include "inputs.h"
#include "jobserver.h"
#include "native/process-stat.h"

/* Shells keep the numbers up to this one for the user's redirections. */
enum { LAST_SHELL_FD = 9 };

enum role {
	ROLE_NONE, /* the job does not need our copy */
	ROLE_INPUT,
	ROLE_OUTPUT,
	ROLE_FILE,
	ROLE_REAL, /* cannot be forwarded */
};

static struct extra {
	int fd;
	enum role role;
	int pair; /* the socket in which a real descriptor waits for the shim, or -1 */
	long long offset;
} extras[MAX_EXTRAS];
static int extra_count;

/* Returns the parent of our session's leader, which is usually the terminal emulator, or 0. */
static long find_terminal_emulator(void)
{
	char path[64], line[512] = "";
	long parent = 0;
	snprintf(path, sizeof path, "/proc/%d/stat", (int)getsid(0));
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && read_some(fd, line, sizeof line - 1) > 0)
		parent = (long)stat_number(line, STAT_PARENT);
	close(fd);
	return getsid(0) == getpid() ? 0 : parent;
}

/* Some terminal emulators leak their own descriptors into every command. Those must not keep all jobs at home. */
static int is_leaked(int fd)
{
	char path[64], ours[256], theirs[256];
	if (fd <= LAST_SHELL_FD)
		return 0;
	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	ssize_t length = readlink(path, ours, sizeof ours);
	snprintf(path, sizeof path, "/proc/%ld/fd/%d", find_terminal_emulator(), fd);
	return length > 0 && readlink(path, theirs, sizeof theirs) == length && memcmp(ours, theirs, (size_t)length) == 0;
}

static int list_inherited(void)
{
	struct dirent *entry;
	int fits = 1;
	DIR *directory = opendir("/proc/self/fd");
	while (fits && directory != NULL && (entry = readdir(directory)) != NULL) {
		int fd = atoi(entry->d_name);
		if (fd <= 2 || fcntl(fd, F_GETFD) != 0 || is_leaked(fd))
			continue;
		fits = extra_count < MAX_EXTRAS;
		if (fits)
			extras[extra_count++] = (struct extra){ .fd = fd, .pair = -1 };
	}
	if (directory != NULL)
		closedir(directory);
	return fits ? 0 : -1;
}

/* Two descriptors of one pipe are interchangeable. Those of a file are only if they share their offset. */
static int is_duplicate(int fd, const struct stat *state, int other)
{
	struct stat theirs;
	if (fstat(other, &theirs) < 0 || theirs.st_dev != state->st_dev || theirs.st_ino != state->st_ino)
		return 0;
	if (S_ISFIFO(state->st_mode))
		return (fcntl(fd, F_GETFL) & O_ACCMODE) == (fcntl(other, F_GETFL) & O_ACCMODE);
	return syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, fd, other) == 0;
}

/* Returns a lower descriptor of the job that is the same as this one, or -1. */
static int find_original(const struct extra *extra, const struct stat *state)
{
	for (int fd = 0; fd < 3; fd++)
		if (is_duplicate(extra->fd, state, fd))
			return fd;
	for (const struct extra *other = extras; other < extra; other++)
		if (other->role != ROLE_NONE && other->role != ROLE_REAL && is_duplicate(extra->fd, state, other->fd))
			return other->fd;
	return -1;
}

static int holds_lock(int fd)
{
	char path[64], info[512] = "";
	snprintf(path, sizeof path, "/proc/self/fdinfo/%d", fd);
	int file = open(path, O_RDONLY | O_CLOEXEC);
	read_some(file, info, sizeof info - 1);
	close(file);
	return strstr(info, "\nlock:") != NULL;
}

static int command_reads(int fd)
{
	static const char *const prefixes[] = { READ_MARKS };
	char text[32];
	for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++) {
		snprintf(text, sizeof text, "%s%d", prefixes[i], fd);
		if (clues_mention(text))
			return 1;
	}
	return 0;
}

/*
 * Shell loops limit their parallelism with a FIFO that is open in both directions, and each command inherits it. It
 * keeps the job at home only if the command appears to read it.
 */
static enum role role_of_fifo(int fd, int mode)
{
	return mode == O_RDONLY ? ROLE_INPUT : mode == O_WRONLY || !command_reads(fd) ? ROLE_OUTPUT : ROLE_REAL;
}

/*
 * A lock that the caller holds on the file stays with our descriptor, so the job gets a pipe. A command that takes the
 * lock itself needs the file.
 */
static enum role role_of_file(int fd, const struct stat *state, int has_path, int is_sent_away)
{
	int flags = fcntl(fd, F_GETFL), mode = flags & O_ACCMODE;
	int takes_lock = clues_mention(LOCK_MARK);
	if (takes_lock && !is_sent_away)
		return ROLE_REAL;
	if (S_ISDIR(state->st_mode) || mode == O_RDWR)
		return has_path && !(flags & O_APPEND) && !(takes_lock && holds_lock(fd)) ? ROLE_FILE : ROLE_REAL;
	if (has_path && !holds_lock(fd) && (mode == O_RDONLY || takes_lock || !local_is_shared(fd, state)))
		return ROLE_FILE;
	return mode == O_RDONLY ? ROLE_INPUT : ROLE_OUTPUT;
}

/* Queues the descriptor in a socket pair, from which the shim takes it (shim/init/borrow.c). Returns that socket. */
static int offer(int fd)
{
	int ends[2];
	union {
		struct cmsghdr header;
		char bytes[CMSG_SPACE(sizeof(int))];
	} control = { .header = { .cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS } };
	struct msghdr message = { .msg_iov = &(struct iovec){ "", 1 }, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control };
	memcpy(CMSG_DATA(&control.header), &fd, sizeof fd);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return -1;
	sendmsg(ends[0], &message, 0);
	close(ends[0]);
	return ends[1];
}

static void describe_real(struct extra *extra, int is_sent_away, struct text *request)
{
	if (is_sent_away) {
		text_record(request, "dropped=%d", extra->fd);
		return;
	}
	extra->pair = offer(extra->fd);
	request->failed |= extra->pair < 0;
	text_record(request, "extra=%d:real:%d", extra->fd, extra->pair);
}

static void describe(struct extra *extra, const struct local *local, int is_sent_away, struct text *request)
{
	struct stat state = { 0 };
	char path[4096];
	int fd = extra->fd, flags = fcntl(fd, F_GETFL);
	fstat(fd, &state);
	int original = find_original(extra, &state), has_path = local_find_path(fd, &state, path, sizeof path);
	if (original >= 0)
		return text_record(request, "extra=%d:same:%d", fd, original);
	if (local_is_null(&state))
		return text_record(request, "extra=%d:null", fd);
	if (local->terminal >= 0 && local_is_our_terminal(fd))
		return text_record(request, "extra=%d:tty", fd);
	if (flags & O_PATH)
		extra->role = ROLE_REAL;
	else if (S_ISFIFO(state.st_mode))
		extra->role = role_of_fifo(fd, flags & O_ACCMODE);
	else if (S_ISREG(state.st_mode) || S_ISDIR(state.st_mode))
		extra->role = role_of_file(fd, &state, has_path, is_sent_away);
	else
		extra->role = has_path ? ROLE_FILE : ROLE_REAL;
	extra->offset = S_ISREG(state.st_mode) ? lseek(fd, 0, SEEK_CUR) : 0;
	if (extra->role == ROLE_REAL)
		describe_real(extra, is_sent_away, request);
	else if (extra->role == ROLE_FILE)
		text_record(request, "extra=%d:file:%d:%lld:%llu:%s", fd, flags, extra->offset, (unsigned long long)state.st_ino, path);
	else
		text_record(request, "extra=%d:%s", fd, extra->role == ROLE_INPUT ? "in" : "out");
}

int extras_describe(const struct local *local, int is_sent_away, struct text *request)
{
	if (list_inherited() < 0)
		return -1;
	for (int i = 0; i < extra_count; i++)
		describe(&extras[i], local, is_sent_away, request);
	return 0;
}

int extras_add(int fd, int is_file)
{
	if (extra_count == MAX_EXTRAS)
		return -1;
	enum role role = is_file ? ROLE_FILE : (fcntl(fd, F_GETFL) & O_ACCMODE) == O_RDONLY ? ROLE_INPUT : ROLE_OUTPUT;
	extras[extra_count++] = (struct extra){ .fd = fd, .role = role, .pair = -1, .offset = lseek(fd, 0, SEEK_CUR) };
	return 0;
}

void extras_open(void)
{
	for (struct extra *extra = extras; extra < extras + extra_count; extra++) {
		if (extra->pair >= 0)
			close(extra->pair);
		if (extra->role == ROLE_FILE) {
			channel_add(0, -1);
		} else if (extra->role == ROLE_INPUT || extra->role == ROLE_OUTPUT) {
			local_unblock(extra->fd);
			int channel = channel_add(extra->role == ROLE_INPUT, extra->fd);
			if (!jobserver_claim(channel, extra->fd) && extra->role == ROLE_INPUT)
				inputs_open(channel);
		} else {
			close(extra->fd); /* it would keep a reader from seeing the end of its input */
		}
	}
}

void extras_forward_files(uint64_t pipes)
{
	int channel = CHANNEL_EXTRA;
	for (struct extra *extra = extras; extra < extras + extra_count; extra++) {
		if (extra->role == ROLE_FILE && pipes >> (channel - CHANNEL_EXTRA) & 1) {
			extra->role = (fcntl(extra->fd, F_GETFL) & O_ACCMODE) == O_RDONLY ? ROLE_INPUT : ROLE_OUTPUT;
			channel_set(channel, extra->role == ROLE_INPUT, extra->fd);
			if (extra->role == ROLE_INPUT)
				inputs_open(channel);
		}
		channel += extra->role != ROLE_NONE && extra->role != ROLE_REAL;
	}
}

void extras_adopt_offsets(const unsigned char *offsets, unsigned length)
{
	unsigned at = 0;
	for (const struct extra *extra = extras; extra < extras + extra_count && at + 8 <= length; extra++) {
		int64_t offset = (int64_t)get_u64le(offsets + at);
		if (extra->role == ROLE_FILE && offset >= 0 && offset != extra->offset && local_is_kind(extra->fd, S_IFREG))
			lseek(extra->fd, offset, SEEK_SET);
		at += extra->role == ROLE_NONE || extra->role == ROLE_REAL ? 0 : 8;
	}
}
