/*
 * The blocks that this host keeps for other hosts. All but the newest are marked with MADV_FREE, so they count as
 * available memory. A page that the kernel has taken reads as zeros, which the checksum in a ticket reveals.
 */
#define _GNU_SOURCE
#include "block-store.h"

#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sysinfo.h>
#include <time.h>

#include "../../extents.h"
#include "native/clock.h"

/* The store takes a quarter of the RAM that a node does not need for itself. Less than 16 MB would hardly help. */
enum { RESERVED_BYTES = 160 << 20, RAM_DIVISOR = 4, MIN_SLOTS = 64 };
/* The kernel takes marked pages before any other cache. So the newest eighth of the store stays unmarked for a while.
 */
enum { FRESH_DIVISOR = 8, FRESH_MS = 30000, MAX_FRESH = 8192 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_changed;
static char *memory;
static unsigned slot_count;
static struct block_role own_role;
static uint64_t announced_serial;
static struct list awaited;
/* A ring of the unmarked blocks, which only the event loop uses. */
static struct fresh_block {
	struct block_place place;
	long long until;
} fresh[MAX_FRESH];
static size_t oldest_fresh, fresh_count, fresh_bytes;

unsigned store_open(void)
{
	pthread_condattr_t attributes;
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&has_changed, &attributes);
	struct sysinfo machine = { 0 };
	sysinfo(&machine);
	uint64_t ram = (uint64_t)machine.totalram * machine.mem_unit;
	uint64_t wanted = ram < RESERVED_BYTES ? 0 : (ram - RESERVED_BYTES) / RAM_DIVISOR / SLOT_BYTES;
	size_t count = wanted < MAX_SLOTS ? (size_t)wanted : MAX_SLOTS, bytes = count * SLOT_BYTES;
	if (count < MIN_SLOTS)
		return 0;
	memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (memory == MAP_FAILED || madvise(memory, bytes, MADV_FREE) < 0)
		return 0;
	madvise(memory, bytes, MADV_NOHUGEPAGE);
	return slot_count = (unsigned)count;
}

void store_reset(const struct block_role *role)
{
	if (slot_count == 0)
		return;
	pthread_mutex_lock(&mutex);
	own_role = *role;
	fresh_count = fresh_bytes = 0;
	madvise(memory, (size_t)slot_count * SLOT_BYTES, MADV_DONTNEED);
	pthread_mutex_unlock(&mutex);
}

static int is_inside(const struct block_place *place)
{
	return place->slots[0] < slot_count && place->slots[1] < slot_count && place->offset < SLOT_BYTES &&
	       place->offset % PAGE_BYTES == 0 && place->length <= SLOT_BYTES;
}

struct part {
	char *start;
	size_t length;
};

/* Returns the part of a block that lies in its first or second slot. */
static struct part part_of(const struct block_place *place, int is_second)
{
	size_t room = SLOT_BYTES - place->offset, first_length = place->length < room ? place->length : room;
	char *slot = memory + (size_t)place->slots[is_second] * SLOT_BYTES;
	if (is_second)
		return (struct part){ slot, place->length - first_length };
	return (struct part){ slot + place->offset, first_length };
}

static int is_fresh(const struct fresh_block *oldest)
{
	return fresh_count < MAX_FRESH && fresh_bytes <= (size_t)slot_count * SLOT_BYTES / FRESH_DIVISOR &&
	       time_until(oldest->until) > 0;
}

long store_mark_old(void)
{
	for (; fresh_count > 0; fresh_count--, oldest_fresh = (oldest_fresh + 1) % MAX_FRESH) {
		const struct fresh_block *oldest = &fresh[oldest_fresh];
		if (is_fresh(oldest))
			return time_until(oldest->until);
		for (int is_second = 0; is_second < 2; is_second++) {
			struct part part = part_of(&oldest->place, is_second);
			madvise(part.start, part.length, MADV_FREE);
		}
		fresh_bytes -= oldest->place.length;
	}
	return -1;
}

static void add_fresh(const struct block_place *place)
{
	fresh[(oldest_fresh + fresh_count++) % MAX_FRESH] = (struct fresh_block){ *place, monotonic_ms() + FRESH_MS };
	fresh_bytes += place->length;
	store_mark_old();
}

void store_announce(struct awaited_block *block)
{
	pthread_mutex_lock(&mutex);
	announced_serial = block->serial;
	list_add(&awaited, &block->link);
	pthread_mutex_unlock(&mutex);
}

void store_finish(struct awaited_block *block, const void *data)
{
	pthread_mutex_lock(&mutex);
	int keeps = data != NULL && role_has_key(&own_role) && is_inside(&block->place);
	for (int is_second = 0; keeps && is_second < 2; is_second++) {
		struct part part = part_of(&block->place, is_second);
		memcpy(part.start, data, part.length);
		data = (const char *)data + part.length;
	}
	list_remove(&block->link);
	pthread_cond_broadcast(&has_changed);
	pthread_mutex_unlock(&mutex);
	if (keeps)
		add_fresh(&block->place);
}

int store_accepts(const struct block_ticket *ticket, const struct in6_addr *asker)
{
	pthread_mutex_lock(&mutex);
	int is_signed = ticket_is_signed(ticket, &own_role, asker);
	pthread_mutex_unlock(&mutex);
	return is_signed && is_inside(&ticket->place);
}

static int share_slot(const struct block_place *one, const struct block_place *other)
{
	return one->slots[0] == other->slots[0] || one->slots[0] == other->slots[1] ||
	       one->slots[1] == other->slots[0] || one->slots[1] == other->slots[1];
}

/* Only earlier frames count. A later one may itself be waiting for the host that asks. */
static int is_under_way(const struct block_ticket *ticket)
{
	LIST_EACH (link, &awaited) {
		const struct awaited_block *block = LIST_ITEM(link, struct awaited_block, link);
		if (block->serial <= ticket->serial && share_slot(&block->place, &ticket->place))
			return 1;
	}
	return announced_serial < ticket->serial;
}

enum block_answer store_read(const struct block_ticket *ticket, void *data)
{
	struct timespec until;
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_nsec += BLOCK_WAIT_MS * 1000000L;
	until.tv_sec += until.tv_nsec / 1000000000;
	until.tv_nsec %= 1000000000;
	pthread_mutex_lock(&mutex);
	while (is_under_way(ticket) && pthread_cond_timedwait(&has_changed, &mutex, &until) == 0)
		continue;
	int must_wait = is_under_way(ticket);
	struct part first = part_of(&ticket->place, 0), second = part_of(&ticket->place, 1);
	if (!must_wait)
		memcpy(mempcpy(data, first.start, first.length), second.start, second.length);
	pthread_mutex_unlock(&mutex);
	if (must_wait)
		return BLOCK_WAIT;
	return extents_hash(data, ticket->place.length) == ticket->checksum ? BLOCK_FOUND : BLOCK_MISSING;
}
