/*
 * criu-probe DIRECTORY CRIU: dumps and restores a tiny process, to find out whether this CRIU works on this machine.
 * Descriptor 3 is the page server's socket, and the images go to DIRECTORY. Everything runs in private pid, mount and
 * network namespaces, so no process, mount or port outlives this program.
 * CRIU's errors go to stderr. The exit status is an enum result.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "native/io.h"

enum result { WORKS = 0, SETUP_FAILED = 1, DUMP_FAILED = 2, RESTORE_FAILED = 3, RESUME_FAILED = 4, INTERRUPTED = 5 };
enum { FD_PAGES = 3, PORT = 4000, KILLED = -1 };

/* The directory that becomes the subject's root, and the subject's path in it. */
#define ROOT "root"
#define SUBJECT "/subject"

static void require(int succeeded, const char *operation)
{
	if (succeeded)
		return;
	perror(operation);
	_exit(SETUP_FAILED);
}

/* Returns the child's exit status, or KILLED if a signal ended it. */
static int wait_for(pid_t child)
{
	int status;
	require(child > 0 && waitpid(child, &status, 0) == child, "waitpid");
	return WIFEXITED(status) ? WEXITSTATUS(status) : KILLED;
}

static int bound_socket(int type)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(PORT) };
	int fd = socket(AF_INET, type, 0);
	require(fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0, "bind");
	return fd;
}

static int has_port(int fd)
{
	struct sockaddr_in address;
	socklen_t length = sizeof address;
	return getsockname(fd, (struct sockaddr *)&address, &length) == 0 && address.sin_port == htons(PORT);
}

/* This fails while CRIU's network lock is in place. */
static int can_send(int fd)
{
	struct sockaddr_in self = { .sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr = { htonl(INADDR_LOOPBACK) } };
	return sendto(fd, "x", 1, 0, (struct sockaddr *)&self, sizeof self) == 1;
}

/*
 * The process that is dumped. Like a job, it has sockets and a seccomp filter. It closes stdout when it is ready. After
 * the restore, SIGUSR1 makes it check its sockets and read the clock through the vDSO.
 */
static int run_subject(void)
{
	struct sock_filter allow = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
	struct timespec now;
	sigset_t resume;
	int pair[2], number;
	char byte = 0;
	sigemptyset(&resume);
	sigaddset(&resume, SIGUSR1);
	require(sigprocmask(SIG_BLOCK, &resume, NULL) == 0 && setsid() > 0 && chdir("/") == 0, "setsid");
	int tcp = bound_socket(SOCK_STREAM), udp = bound_socket(SOCK_DGRAM);
	require(listen(tcp, 1) == 0, "listen");
	require(socketpair(AF_UNIX, SOCK_STREAM, 0, pair) == 0 && write_all(pair[0], "x", 1) == 0, "socketpair");
	require(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){ 1, &allow }) == 0, "seccomp");
	close(STDIN_FILENO);
	close(STDERR_FILENO);
	write_all(STDOUT_FILENO, "", 1);
	close(STDOUT_FILENO);
	while (sigwait(&resume, &number) != 0)
		;
	int intact = has_port(tcp) && has_port(udp) && recv(pair[1], &byte, 1, MSG_DONTWAIT) == 1 && byte == 'x';
	return intact && can_send(udp) && clock_gettime(CLOCK_MONOTONIC, &now) == 0 ? 0 : 1;
}

static void enable_loopback(void)
{
	struct ifreq request = { .ifr_name = "lo", .ifr_flags = IFF_UP };
	int fd = socket(AF_INET, SOCK_DGRAM, 0);
	require(fd >= 0 && ioctl(fd, SIOCSIFFLAGS, &request) == 0, "enable lo");
	close(fd);
}

/* Returns the descriptor of a new network namespace, which programs inherit. The caller stays in its own. */
static int create_network(void)
{
	int own = open("/proc/self/ns/net", O_RDONLY);
	require(own >= 0 && unshare(CLONE_NEWNET) == 0, "network namespace");
	enable_loopback();
	int created = open("/proc/self/ns/net", O_RDONLY);
	require(created >= 0 && setns(own, CLONE_NEWNET) == 0, "network namespace");
	close(own);
	return created;
}

/*
 * CRIU ignores some errors for a process that shares its namespaces, such as a socket protocol that the kernel lacks.
 * The subject therefore has its own, as a job has.
 */
static void enter_namespaces(int network)
{
	require(setns(network, CLONE_NEWNET) == 0 && unshare(CLONE_NEWNS) == 0, "namespaces");
	require(chdir(ROOT) == 0 && syscall(SYS_pivot_root, ".", ".") == 0 && umount2(".", MNT_DETACH) == 0, "pivot_root");
}

/* The subject runs from a tmpfs, as the pid 1 of a job does, so the type of the root file system does not matter. */
static pid_t start_subject(int network)
{
	int ready[2];
	char byte;
	require(mkdir(ROOT, 0700) == 0 && mount("probe", ROOT, "tmpfs", MS_NOSUID | MS_NODEV, "size=1m") == 0, "tmpfs");
	require(copy_file("/proc/self/exe", ROOT SUBJECT, 0700) == 0, SUBJECT);
	require(pipe2(ready, O_CLOEXEC) == 0, "pipe");
	pid_t subject = fork();
	if (subject == 0) {
		enter_namespaces(network);
		dup2(ready[1], STDOUT_FILENO);
		syscall(SYS_close_range, STDERR_FILENO + 1, ~0U, 0);
		execl(SUBJECT, "subject", (char *)NULL);
		require(0, SUBJECT);
	}
	close(ready[1]);
	/* The subject has already printed why it is not ready. */
	if (read_some(ready[0], &byte, 1) != 1 || read_some(ready[0], &byte, 1) != 0)
		_exit(SETUP_FAILED);
	close(ready[0]);
	return subject;
}

/* Exits with `failure` unless CRIU succeeds. SIGKILL comes from outside (the OOM killer) and says nothing about CRIU. */
static void run_criu(char *const *args, enum result failure)
{
	int status;
	pid_t child = fork();
	if (child == 0) {
		/* No hardware breakpoints, as in the shim's run_criu. */
		setenv("CRIU_FAULT", "130", 1);
		execvp(args[0], args);
		perror(args[0]);
		_exit(1);
	}
	require(child > 0 && waitpid(child, &status, 0) == child, "waitpid");
	if (status != 0)
		_exit(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL ? INTERRUPTED : failure);
}

/* The options for the network are those of a job's dump and restore (criu-args.ts). */
#define COMMON "-v1", "-D", ".", "--manage-cgroups=ignore", "--network-lock=nftables"

static void dump(char *criu, pid_t subject, int network)
{
	struct stat state;
	char tree[32], external[64];
	require(fstat(network, &state) == 0, "network namespace");
	snprintf(tree, sizeof tree, "--tree=%d", subject);
	snprintf(external, sizeof external, "--external=net[%llu]:net", (unsigned long long)state.st_ino);
	run_criu((char *[]){ criu, "dump", COMMON, tree, external, "--page-server", "--ps-socket=3", NULL }, DUMP_FAILED);
}

static void restore(char *criu, int network)
{
	char root[PATH_MAX], inherit[64];
	require(realpath(ROOT, root) != NULL, ROOT);
	snprintf(inherit, sizeof inherit, "--inherit-fd=fd[%d]:net", network);
	char *args[] = { criu, "restore", COMMON, "--restore-detached", "--root", root, inherit, "--empty-ns=net", NULL };
	run_criu(args, RESTORE_FAILED);
}

/* Runs as pid 1 of the new pid namespace, and so inherits the restored subject when CRIU exits. */
static enum result dump_and_restore(char *criu)
{
	require(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && setsid() > 0, "setsid");
	require(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0, "make mounts private");
	require(mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0, "mount /proc");
	/* CRIU connects to itself when it detects the kernel's features. */
	enable_loopback();
	int network = create_network();
	pid_t subject = start_subject(network);
	dump(criu, subject, network);
	close(FD_PAGES);
	/* The dump kills the subject. Reaping it frees its pid for the restore. */
	wait_for(subject);
	restore(criu, create_network());
	return kill(subject, SIGUSR1) == 0 && wait_for(subject) == 0 ? WORKS : RESUME_FAILED;
}

int main(int argc, char **argv)
{
	if (argc == 1 && strcmp(argv[0], "subject") == 0)
		return run_subject();
	if (argc != 3) {
		fprintf(stderr, "usage: criu-probe DIRECTORY CRIU\n");
		return SETUP_FAILED;
	}
	require(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && chdir(argv[1]) == 0, argv[1]);
	require(unshare(CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET) == 0, "unshare");
	pid_t first = fork();
	if (first == 0)
		_exit(dump_and_restore(argv[2]));
	close(FD_PAGES);
	int status = wait_for(first);
	return status == KILLED ? INTERRUPTED : status;
}
