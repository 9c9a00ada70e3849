/* Chooses the host from which this server's host fetches a part of a read. Only its own experience counts. */
#include "holder-choice.h"

#include <stdlib.h>

#include "native/clock.h"

/* A holder misses a few blocks whenever its own holder fails, and many if its kernel needs the memory. */
enum { MAX_MISSES = 32 };

/* Indexed like the table. */
static struct failures {
	uint64_t id;
	unsigned misses;
	long long until;
} failures[MAX_HOLDERS];

static void add_misses(unsigned index, uint64_t id, unsigned misses)
{
	struct failures *known = &failures[index];
	if (known->id != id || time_until(known->until) == 0)
		*known = (struct failures){ .id = id, .until = monotonic_ms() + SKIP_MS };
	if (known->misses < MAX_MISSES && (known->misses += misses) >= MAX_MISSES)
		known->until = monotonic_ms() + SKIP_MS;
}

void note_failed_fetch(uint64_t id, int is_fault)
{
	for (unsigned index = 0; index < table_size(); index++) {
		const struct holder_record *record = table_holder(index);
		if (record != NULL && record->id == id)
			add_misses(index, id, is_fault ? MAX_MISSES : 1);
	}
}

static int is_skipped(unsigned index, uint64_t id)
{
	const struct failures *known = &failures[index];
	return known->id == id && known->misses >= MAX_MISSES && time_until(known->until) > 0;
}

static void describe_run(struct holder_choice *run, const struct held_slot *const slots[2])
{
	for (int end = 0; end < 2; end++) {
		const struct held_slot *slot = slots[(run->first + (end ? run->count - 1 : 0)) / SLOT_PAGES];
		uint64_t serial = __atomic_load_n(&slot->serial, __ATOMIC_SEQ_CST);
		run->ticket.place.slots[end] = (uint32_t)(slot - run->record->slots);
		run->ticket.serial = serial > run->ticket.serial ? serial : run->ticket.serial;
	}
	run->ticket.place.offset = run->first % SLOT_PAGES * PAGE_BYTES;
}

static struct holder_choice longest_run(const struct holder_record *record, const struct page_range *range)
{
	const struct held_slot *const slots[2] = { table_find(record, range->tags[0]),
		                                   table_find(record, range->tags[1]) };
	struct holder_choice run = { .record = record, .id = __atomic_load_n(&record->id, __ATOMIC_SEQ_CST) };
	for (unsigned page = range->first, count = 0; page < range->first + range->count; page++) {
		const struct held_slot *slot = slots[page / SLOT_PAGES];
		count = slot != NULL && (slot->pages >> page % SLOT_PAGES & 1) ? count + 1 : 0;
		if (count > run.count) {
			run.first = page + 1 - count;
			run.count = count;
		}
	}
	/* Its host may have begun to rest since the caller has seen the record. */
	if (run.id == 0)
		run.count = 0;
	if (run.count > 0)
		describe_run(&run, slots);
	return run;
}

/* Chance decides among equal runs. That spreads the load, and keeps the hosts from queueing behind a slow one. */
static struct holder_choice choose_among_all(const struct page_range *range, unsigned *chosen)
{
	struct holder_choice best = { 0 };
	for (unsigned index = 0, equals = 0; index < table_size(); index++) {
		const struct holder_record *record = table_holder(index);
		if (record == NULL || is_skipped(index, record->id))
			continue;
		struct holder_choice run = longest_run(record, range);
		if (run.count == 0 || run.count < best.count)
			continue;
		equals = run.count > best.count ? 1 : equals + 1;
		if (random() % equals == 0) {
			best = run;
			*chosen = index;
		}
	}
	return best;
}

/* A server that was killed has left its record behind. */
struct holder_choice choose_holder(const struct page_range *range)
{
	for (;;) {
		unsigned index = 0;
		struct holder_choice best = choose_among_all(range, &index);
		if (best.count == 0 || table_is_live(index))
			return best;
		add_misses(index, best.id, MAX_MISSES);
	}
}
