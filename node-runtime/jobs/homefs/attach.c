/* The commands with which root gives further volumes to a running server or client. */
#define _GNU_SOURCE
#include "attach.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "control.h"
#include "grant-volume.h"
#include "grant.h"
#include "native/clock.h"
#include "native/io.h"
#include "process.h"
#include "protocol.h"

/* For open_tree(2), which not every C library has. */
enum { OPEN_TREE = 428, TREE_CLONE = 1 };
/* A host's kernel closes the files of an ended job in the background, and the server cannot rest before that. */
enum { RELEASE_TIMEOUT_MS = 1000, RELEASE_POLL_MS = 10 };
enum { COPY_TIMEOUT_MS = 20000 };

static const char *refusal_text(int error)
{
	if (error == EMEDIUMTYPE)
		return "it is not a known file system for ordinary files";
	return error == EXDEV ? "it belongs to this machine's /dev or /run" : strerror(error);
}

/* A user who can write to a parent directory may have replaced the path since the agent read mountinfo. */
int attach_open(const char *path, unsigned mount_id, const struct account *account)
{
	int top = dup(STDERR_FILENO), status = 1;
	pid_t child = (pid_t)syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0, 0, 0, 0);
	if (child == 0) {
		become(account, "0");
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		int fd = grant_open_exactly(path);
		if (fd < 0)
			die("%s is not served: %s", path, strerror(errno));
		_exit(dup2(fd, top) < 0 || close(fd) < 0);
	}
	if (child < 0 || waitpid(child, &status, 0) < 0 || status != 0)
		_exit(1);
	if (mount_id_of(top) != mount_id)
		die("what is mounted at %s has just changed", path);
	return top;
}

void attach_to_server(const char *port, unsigned volume, int top, const char *path, const struct account *account)
{
	struct control_message message = { .type = CONTROL_ADD_VOLUME, .volume = (uint8_t)volume };
	int root = rule_count > 0 ? grant_volume(top, path, account)
	                          : (int)syscall(OPEN_TREE, top, "", AT_EMPTY_PATH | TREE_CLONE | O_CLOEXEC);
	message.mount_id = mount_id_of(top);
	snprintf(message.path, sizeof message.path, "%s", path);
	int error = root < 0 ? errno : control_call(port, &message, &root);
	if (error != 0)
		die("%s is not served: %s", path, refusal_text(error));
	int inside = openat(top, ".", O_PATH | O_CLOEXEC);
	puts(inside < 0 && errno == ENOTDIR ? "file" : "directory");
	close(inside);
	close(top);
}

void attach_set_rest(const char *port, int rests)
{
	struct control_message message = { .type = rests ? CONTROL_REST : CONTROL_WAKE };
	long long deadline = monotonic_ms() + RELEASE_TIMEOUT_MS;
	int error;
	while ((error = control_call(port, &message, &(int){ -1 })) == EBUSY && time_until(deadline) > 0)
		pause_ms(RELEASE_POLL_MS);
	if (error != 0)
		die("the server does not %s: %s", rests ? "rest" : "wake", strerror(error));
}

/* Sends a file in which each word ends with a NUL. Returns 0 or an errno. */
static int send_words(const char *port, const struct control_message *message, char **words)
{
	int fd = memfd_create("words", MFD_CLOEXEC), error = fd < 0 ? errno : 0;
	for (char **each = words; error == 0 && *each != NULL; each++)
		error = write_all(fd, *each, strlen(*each) + 1) < 0 ? errno : 0;
	if (error == 0)
		error = lseek(fd, 0, SEEK_SET) < 0 ? errno : control_call(port, message, &fd);
	return error;
}

void attach_declare(const char *port, char **directories)
{
	int error = send_words(port, &(struct control_message){ .type = CONTROL_DECLARE }, directories);
	if (error != 0)
		die("the server does not take the directories of installed software: %s", strerror(error));
}

/* The server answers EBUSY while one of its threads still copies data. */
void attach_restrict(const char *port, char **restrictions)
{
	struct control_message message = { .type = CONTROL_RESTRICT };
	long long deadline = monotonic_ms() + COPY_TIMEOUT_MS;
	int error;

	while ((error = send_words(port, &message, restrictions)) == EBUSY && time_until(deadline) > 0)
		pause_ms(RELEASE_POLL_MS);
	if (error != 0)
		die("the server does not take the restrictions: %s", strerror(error));
}

void attach_print_waits(const char *port)
{
	static char text[128 * 1024];
	struct control_message message = { .type = CONTROL_LIST_WAITS };
	int fd = -1, error = control_call(port, &message, &fd);
	if (error != 0 || pread(fd, text, sizeof text - 1, 0) < 0)
		die("the server does not list its waits: %s", strerror(error != 0 ? error : errno));
	fputs(text, stdout);
}

static void mount_volume(const char *directory, const char *point, unsigned volume, mode_t type)
{
	struct control_message message = { .type = CONTROL_ADD_VOLUME, .volume = (uint8_t)volume };
	char options[128];
	int device = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (device < 0)
		die("cannot open /dev/fuse: %s", strerror(errno));
	snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other,max_read=%d", device,
	         type, MAX_DATA);
	if (((type == S_IFDIR ? mkdir(point, 0) : mknod(point, type, 0)) < 0 && errno != EEXIST) ||
	    mount("plumpos-home", point, HOMEFS_TYPE, MS_NOSUID | MS_NODEV, options) < 0)
		die("cannot mount %s: %s", point, strerror(errno));
	int error = control_call(directory, &message, &device);
	if (error != 0)
		die("the client does not answer: %s", strerror(error));
}

void attach_to_client(const char *directory, unsigned volume, int is_file)
{
	char point[PATH_MAX];
	snprintf(point, sizeof point, "%s/%u", directory, volume);
	int parent = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (parent < 0 || flock(parent, LOCK_EX) < 0)
		die("cannot lock %s: %s", directory, strerror(errno));
	int top = open(point, O_PATH | O_CLOEXEC);
	if (top < 0 || mount_id_of(top) == mount_id_of(parent))
		mount_volume(directory, point, volume, is_file ? S_IFREG : S_IFDIR);
	close(top);
	close(parent);
}

void attach_await_changes(const char *directory)
{
	char point[PATH_MAX];
	struct statfs state;
	snprintf(point, sizeof point, "%s/0", directory);
	if (statfs(point, &state) < 0)
		die("home does not serve its files: %s", strerror(errno));
}
