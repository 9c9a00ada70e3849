/*
 * Checks system calls on kernel objects that live as long as the job. Each step leaves a value in every object, and the
 * next step expects it there, so a migration must carry all of them. The argument is a directory to create at home. A
 * unit of work is one check.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "native/clock.h"
#include "native/io.h"
#include "load.h"

enum { LOG_ENTRIES = 4096, TIMER_MS = 100, TIMER_OVERDUE_MS = 1000, TIMER_TIMEOUT_MS = 30000 };

static int pipe_ends[2], unix_ends[2], tcp_ends[2], event, timer, memory_file, log_file, lock_probe;
static volatile uint64_t *shared;
static volatile sig_atomic_t handled;
static long long last_ms, last_tick_ms;
static struct utsname first_names;
static struct stat first_directory;
static pid_t first_pid;
static uid_t first_uid;

/* The value that a step leaves. It is positive and fits every object. */
static uint64_t value_of(uint64_t number)
{
	return mix(number, 0) % 1000000000 + 1;
}

static void connect_tcp(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t length = sizeof address;
	int listener = (int)must(socket(AF_INET, SOCK_STREAM, 0), "socket"), on = 1;
	must(bind(listener, (struct sockaddr *)&address, length), "bind");
	must(listen(listener, 1), "listen");
	must(getsockname(listener, (struct sockaddr *)&address, &length), "getsockname");
	tcp_ends[1] = (int)must(socket(AF_INET, SOCK_STREAM, 0), "socket");
	must(setsockopt(tcp_ends[1], IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "setsockopt");
	must(connect(tcp_ends[1], (struct sockaddr *)&address, length), "connect");
	tcp_ends[0] = (int)must(accept(listener, NULL, NULL), "accept");
	close(listener);
}

static void count_signal(int number)
{
	handled += number == SIGUSR1;
}

static sigset_t queued_signals(void)
{
	sigset_t set;
	sigemptyset(&set);
	sigaddset(&set, SIGRTMIN);
	return set;
}

static void start(char **args)
{
	struct itimerspec period = { { 0, TIMER_MS * 1000000L }, { 0, TIMER_MS * 1000000L } };
	sigset_t queued = queued_signals();
	must(chdir(make_directory(args[0])), "chdir");
	must(stat(".", &first_directory), "stat");
	must(uname(&first_names), "uname");
	first_pid = getpid();
	first_uid = getuid();
	must(pipe(pipe_ends), "pipe");
	must(socketpair(AF_UNIX, SOCK_STREAM, 0, unix_ends), "socketpair");
	connect_tcp();
	event = (int)must(eventfd(0, EFD_NONBLOCK), "eventfd");
	timer = (int)must(timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK), "timerfd_create");
	must(timerfd_settime(timer, 0, &period, NULL), "timerfd_settime");
	memory_file = (int)must(memfd_create("stress", 0), "memfd_create");
	must(ftruncate(memory_file, sizeof *shared), "ftruncate");
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, memory_file, 0);
	must(shared == MAP_FAILED ? -1 : 0, "mmap");
	log_file = (int)must(open("log", O_RDWR | O_CREAT | O_EXCL, 0600), "create the log");
	lock_probe = (int)must(open("log", O_RDWR), "open the log");
	must(fcntl(log_file, F_SETLK, &(struct flock){ .l_type = F_WRLCK }), "lock the log");
	must(sigaction(SIGUSR1, &(struct sigaction){ .sa_handler = count_signal }, NULL), "sigaction");
	must(sigprocmask(SIG_BLOCK, &queued, NULL), "sigprocmask");
}

static void pass_value(int from, int to, uint64_t number, const char *what)
{
	uint64_t value;
	if (number > 1) {
		read_exactly(from, &value, sizeof value, what);
		expect_equal(value, value_of(number - 1), what);
	}
	value = value_of(number);
	must(write_all(to, &value, sizeof value), what);
}

static void check_streams(uint64_t number)
{
	pass_value(pipe_ends[0], pipe_ends[1], number, "the data in a pipe");
	pass_value(unix_ends[0], unix_ends[1], number, "the data in a unix socket");
	pass_value(tcp_ends[0], tcp_ends[1], number, "the data in a TCP connection");
	pass_value(event, event, number, "the counter of an eventfd");
}

static void check_identity(uint64_t number)
{
	struct utsname names;
	struct stat directory;
	(void)number;
	expect_equal((uint64_t)getpid(), (uint64_t)first_pid, "the PID");
	expect_equal(getuid(), first_uid, "the uid");
	must(uname(&names), "uname");
	if (strcmp(names.nodename, first_names.nodename) != 0)
		fail("the host name changed from %s to %s", first_names.nodename, names.nodename);
	must(stat(".", &directory), "stat of the working directory");
	expect_equal(directory.st_ino, first_directory.st_ino, "the inode of the working directory");
}

static void check_signals(uint64_t number)
{
	sigset_t queued = queued_signals();
	siginfo_t info;
	if (number > 1) {
		must(sigtimedwait(&queued, &info, &(struct timespec){ 0 }), "take the pending signal");
		expect_equal((uint64_t)info.si_value.sival_int, value_of(number - 1), "the value of the pending signal");
	}
	must(sigqueue(getpid(), SIGRTMIN, (union sigval){ .sival_int = (int)value_of(number) }), "sigqueue");
	handled = 0;
	must(kill(getpid(), SIGUSR1), "kill");
	expect_equal((uint64_t)handled, 1, "the number of calls of a signal handler");
}

static void check_time(uint64_t number)
{
	uint64_t ticks;
	long long now = monotonic_ms();
	if (now < last_ms)
		fail("the monotonic clock went back by %lld ms", last_ms - now);
	last_ms = now;
	int is_overdue = number > 1 && now - last_tick_ms > TIMER_OVERDUE_MS;
	if (is_overdue && poll(&(struct pollfd){ .fd = timer, .events = POLLIN }, 1, TIMER_TIMEOUT_MS) == 0)
		fail("a timer of %d ms did not expire within %d ms", TIMER_MS, TIMER_TIMEOUT_MS);
	if (read(timer, &ticks, sizeof ticks) > 0 || number == 1)
		last_tick_ms = now;
}

static void check_shared_memory(uint64_t number)
{
	uint64_t value;
	must(pread(memory_file, &value, sizeof value, 0), "read a memfd");
	expect_equal(value, number == 1 ? 0 : value_of(number - 1), "the value in a shared mapping");
	*shared = value_of(number);
}

static void check_log(uint64_t number)
{
	uint64_t entries = (number - 1) % LOG_ENTRIES, value = value_of(number);
	if (entries == 0) {
		must(ftruncate(log_file, 0), "truncate the log");
		must(lseek(log_file, 0, SEEK_SET), "rewind the log");
	}
	expect_equal((uint64_t)must(lseek(log_file, 0, SEEK_CUR), "lseek"), entries * sizeof value, "the offset of an open file");
	must(write_all(log_file, &value, sizeof value), "write to the log");
	uint64_t entry = mix(number, 1) % (entries + 1);
	must(pread(log_file, &value, sizeof value, (off_t)(entry * sizeof value)), "read the log");
	expect_equal(value, value_of(number - entries + entry), "an earlier entry of an open file");
}

/* A lock of the process conflicts with one of an open file description, even in the same process. */
static void check_lock(uint64_t number)
{
	struct flock lock = { .l_type = F_WRLCK };
	(void)number;
	must(fcntl(lock_probe, F_OFD_GETLK, &lock), "test the lock");
	if (lock.l_type != F_WRLCK)
		fail("the lock on an open file was lost");
}

static void check_names(uint64_t number)
{
	int old = number == 1 ? -1 : (int)must(open("link", O_RDONLY), "open a symbolic link");
	int new = (int)must(open("new", O_WRONLY | O_CREAT | O_EXCL, 0600), "create a file");
	pass_value(old, new, number, "the content of a renamed file");
	must(close(new), "close a new file");
	if (number > 1) {
		close(old);
		must(unlink("link"), "unlink");
	}
	must(rename("new", "renamed"), "rename");
	must(symlink("renamed", "link"), "symlink");
	if (access("new", F_OK) == 0 || errno != ENOENT)
		fail("a renamed file still has its old name");
}

static unsigned step(uint64_t number)
{
	static void (*const checks[])(uint64_t) = { check_identity,	 check_streams, check_signals, check_time,
						    check_shared_memory, check_log,	check_lock,    check_names };
	for (size_t i = 0; i < sizeof checks / sizeof *checks; i++)
		checks[i](number);
	return sizeof checks / sizeof *checks;
}

const struct workload calls_workload = { "calls", 1, start, step, NULL };
