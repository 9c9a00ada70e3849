/*
 * lab-link TAP TAP BITS_PER_SECOND MICROSECONDS: a slow cable for the native lab, whose kernel may lack netem. It
 * creates both tap interfaces and passes frames between them. Each direction has that rate, where 0 means no limit, and
 * that delay. It returns when the interfaces exist, and continues in the background until one of them is deleted.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum {
	MAX_FRAME = 65536,
	NS_PER_SECOND = 1000000000,
	/* Like a switch, the cable drops a frame that would wait longer than this for its turn. */
	MAX_WAIT_NS = 50000000,
	/* But it always has room for the bursts of a sender with segmentation offload. */
	MIN_QUEUE_BYTES = 2 * MAX_FRAME,
	/* This bounds the memory of a direction that has a long delay and a high rate. */
	MAX_HELD_BYTES = 64 << 20,
	/* After this many frames from one tap, those that are due get their turn. */
	MAX_BURST = 64,
};

struct frame {
	struct frame *next;
	int64_t due_ns;
	size_t length;
	char bytes[];
};

struct limits {
	int64_t bits_per_second, delay_ns;
};

struct direction {
	int from, to;
	struct frame *first, *last;
	size_t held_bytes;
	/* When the last bit of the newest frame enters the cable. */
	int64_t busy_until_ns;
};

static int64_t now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

static int64_t sending_ns(const struct limits *limits, size_t bytes)
{
	return limits->bits_per_second == 0 ? 0 : (int64_t)bytes * 8 * NS_PER_SECOND / limits->bits_per_second;
}

/* Drops the frame if the queue is full. */
static void enqueue(struct direction *way, const struct limits *limits, const char *bytes, size_t length)
{
	int64_t now = now_ns();
	int64_t wait = way->busy_until_ns > now ? way->busy_until_ns - now : 0;
	if ((wait > MAX_WAIT_NS && wait > sending_ns(limits, MIN_QUEUE_BYTES)) || way->held_bytes > MAX_HELD_BYTES)
		return;
	struct frame *frame = malloc(sizeof *frame + length);
	if (frame == NULL)
		return;
	way->busy_until_ns = now + wait + sending_ns(limits, length);
	*frame = (struct frame){ .due_ns = way->busy_until_ns + limits->delay_ns, .length = length };
	memcpy(frame->bytes, bytes, length);
	*(way->first == NULL ? &way->first : &way->last->next) = frame;
	way->last = frame;
	way->held_bytes += length;
}

/* Returns false if the interface is gone. */
static bool receive(struct direction *way, const struct limits *limits)
{
	static char bytes[MAX_FRAME];
	for (int count = 0; count < MAX_BURST; count++) {
		ssize_t length = read(way->from, bytes, sizeof bytes);
		if (length < 0)
			return errno == EAGAIN || errno == EINTR;
		enqueue(way, limits, bytes, (size_t)length);
	}
	return true;
}

/* Sends the frames that are due; an interface that is down loses them. Returns the nanoseconds until the next one. */
static int64_t deliver(struct direction *way)
{
	while (way->first != NULL) {
		struct frame *frame = way->first;
		int64_t left = frame->due_ns - now_ns();
		if (left > 0)
			return left;
		(void)!write(way->to, frame->bytes, frame->length);
		way->first = frame->next;
		way->held_bytes -= frame->length;
		free(frame);
	}
	return NS_PER_SECOND;
}

static void carry(int one, int other, const struct limits *limits)
{
	static struct direction ways[2];
	ways[0].from = ways[1].to = one;
	ways[0].to = ways[1].from = other;
	struct pollfd taps[] = { { .fd = one, .events = POLLIN }, { .fd = other, .events = POLLIN } };
	for (;;) {
		int64_t there = deliver(&ways[0]);
		int64_t back = deliver(&ways[1]);
		int64_t left = there < back ? there : back;
		ppoll(taps, 2, &(struct timespec){ left / NS_PER_SECOND, left % NS_PER_SECOND }, NULL);
		for (int i = 0; i < 2; i++)
			if (taps[i].revents != 0 && !receive(&ways[i], limits))
				return;
	}
}

/* Exits on failure. The tap announces no offloads, so the kernel hands it complete frames of the sender's MTU. */
static int create_tap(const char *name)
{
	struct ifreq request = { .ifr_flags = IFF_TAP | IFF_NO_PI };
	snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
	int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (tap < 0 || ioctl(tap, TUNSETIFF, &request) < 0) {
		fprintf(stderr, "cannot create the tap %s: %s\n", name, strerror(errno));
		exit(1);
	}
	return tap;
}

/* Returns -1 unless the text is a whole number of at most 12 digits. */
static int64_t parse_number(const char *text)
{
	size_t digits = strspn(text, "0123456789");
	return digits == 0 || digits > 12 || text[digits] != '\0' ? -1 : strtoll(text, NULL, 10);
}

int main(int argc, char **argv)
{
	if (argc != 5 || parse_number(argv[3]) < 0 || parse_number(argv[4]) < 0) {
		fprintf(stderr, "usage: lab-link TAP TAP BITS_PER_SECOND MICROSECONDS\n");
		return 2;
	}
	struct limits limits = { .bits_per_second = parse_number(argv[3]), .delay_ns = parse_number(argv[4]) * 1000 };
	int one = create_tap(argv[1]);
	int other = create_tap(argv[2]);
	if (daemon(0, 0) < 0) {
		perror("daemon");
		return 1;
	}
	/* By default the kernel may end each wait 50 microseconds late. */
	prctl(PR_SET_TIMERSLACK, 1);
	carry(one, other, &limits);
	return 0;
}
