/* Which pages each host of a user keeps. A server owns a record by a lock on one byte, which ends when it dies. */
#define _GNU_SOURCE
#include "block-table.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "../../process.h"

/* A chain that another server is changing could be endless. */
enum { MAX_CHAIN = 64 };

static struct table {
	/* The records below this have their memory. */
	uint64_t size;
	struct holder_record records[MAX_HOLDERS];
} * table;
static struct holder_record *own;
static int file = -1;
static uint32_t next_slot;

int table_open(const char *path)
{
	table = map_shared_file(path, sizeof *table, sizeof table->size, &file);
	return table != NULL;
}

static struct flock lock_of(unsigned index)
{
	return (struct flock){ .l_type = F_WRLCK, .l_start = index, .l_len = 1 };
}

/* On a full /run, a page without memory would end the server that touches it. */
static struct holder_record *claim_record(void)
{
	for (uint64_t index = 0; index < MAX_HOLDERS; index++) {
		struct flock lock = lock_of((unsigned)index);
		if (fcntl(file, F_OFD_SETLK, &lock) < 0)
			continue;
		if (posix_fallocate(file, 0, (char *)&table->records[index + 1] - (char *)table) != 0)
			return NULL;
		uint64_t size = table->size;
		while (size <= index && !__atomic_compare_exchange_n(&table->size, &size, index + 1, 0,
		                                                     __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST))
			continue;
		return &table->records[index];
	}
	return NULL;
}

void table_publish(const struct in6_addr *address, const struct block_store *store, const struct block_role *role)
{
	if (own == NULL && (own = claim_record()) == NULL)
		return;
	table_withdraw();
	memset(own->buckets, 0, sizeof own->buckets);
	memset(own->slots, 0, sizeof own->slots);
	own->address = *address;
	own->store = *store;
	own->role = *role;
	next_slot = 0;
	__atomic_store_n(&own->id, random_id(), __ATOMIC_SEQ_CST);
}

void table_withdraw(void)
{
	if (own != NULL)
		__atomic_store_n(&own->id, 0, __ATOMIC_SEQ_CST);
}

const struct held_slot *table_find(const struct holder_record *record, uint64_t tag)
{
	uint32_t number = record->buckets[tag % MAX_SLOTS];
	for (int steps = 0; number > 0 && number <= MAX_SLOTS && steps < MAX_CHAIN; steps++) {
		const struct held_slot *slot = &record->slots[number - 1];
		if (slot->tag == tag)
			return slot;
		number = slot->next;
	}
	return NULL;
}

static void unlink_slot(const struct held_slot *slot, uint32_t number)
{
	uint16_t *bucket = &own->buckets[slot->tag % MAX_SLOTS];
	if (*bucket == number)
		*bucket = (uint16_t)slot->next;
	for (uint32_t each = *bucket; each != 0; each = own->slots[each - 1].next)
		if (own->slots[each - 1].next == number)
			own->slots[each - 1].next = slot->next;
}

static struct held_slot *reuse_oldest(uint64_t tag)
{
	struct held_slot *slot = &own->slots[next_slot];
	uint32_t number = next_slot + 1;
	next_slot = number % own->store.slot_count;
	if (slot->tag != 0)
		unlink_slot(slot, number);
	*slot = (struct held_slot){ .tag = tag, .next = own->buckets[tag % MAX_SLOTS] };
	own->buckets[tag % MAX_SLOTS] = (uint16_t)number;
	return slot;
}

uint32_t table_add(uint64_t tag, uint64_t pages, uint64_t serial)
{
	if (own == NULL || own->id == 0)
		return MAX_SLOTS;
	const struct held_slot *found = table_find(own, tag);
	struct held_slot *slot = found == NULL ? reuse_oldest(tag) : &own->slots[found - own->slots];
	/* Whoever sees the pages must also see the serial number, or would not wait for them. */
	__atomic_store_n(&slot->serial, serial, __ATOMIC_SEQ_CST);
	__atomic_or_fetch(&slot->pages, pages, __ATOMIC_SEQ_CST);
	return (uint32_t)(slot - own->slots);
}

unsigned table_size(void)
{
	return (unsigned)__atomic_load_n(&table->size, __ATOMIC_SEQ_CST);
}

const struct holder_record *table_holder(unsigned index)
{
	const struct holder_record *record = &table->records[index];
	return record != own && __atomic_load_n(&record->id, __ATOMIC_SEQ_CST) != 0 ? record : NULL;
}

int table_is_live(unsigned index)
{
	struct flock lock = lock_of(index);
	return fcntl(file, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}
