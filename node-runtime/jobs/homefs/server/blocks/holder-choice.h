/* Chooses the host from which this server's host fetches a part of a read. */
#ifndef HOMEFS_HOLDER_CHOICE_H
#define HOMEFS_HOLDER_CHOICE_H

#include "block-table.h"

enum { SLOT_PAGES = SLOT_BYTES / PAGE_BYTES };

/* The pages of a read. They begin in the part of the file that has the first tag, and may end in the next part. */
struct page_range {
	uint64_t tags[2];
	unsigned first, count;
};

/* `first` counts as in the range. The ticket lacks its length, checksum and signature. */
struct holder_choice {
	const struct holder_record *record;
	uint64_t id;
	unsigned first, count;
	struct block_ticket ticket;
};

/* Returns the longest run of these pages that one host has. Its count is 0 if there is none. */
struct holder_choice choose_holder(const struct page_range *range);

/* The host did not get a block from this holder. After a fault or many misses, that holder is not chosen for a while.
 */
void note_failed_fetch(uint64_t id, int is_fault);

#endif
