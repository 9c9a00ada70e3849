/* The format in which the changed bytes of a mapped page go home. */
#include "page-changes.h"

#include <string.h>

#include "extents.h"

static size_t mask_length(const struct page_change *change)
{
	return (change->length + 7) / 8;
}

/* Returns one bit for each of the eight bytes that differs. */
static uint8_t compare_word(const uint8_t *bytes, const uint8_t *old)
{
	const uint64_t low_bits = 0x7f7f7f7f7f7f7f7fULL;
	uint64_t word, old_word;
	memcpy(&word, bytes, sizeof word);
	memcpy(&old_word, old, sizeof old_word);
	word ^= old_word;
	uint64_t high_bits = (((word & low_bits) + low_bits) | word) & ~low_bits;
	/* The product gathers the high bits in its top byte. */
	return (uint8_t)(high_bits * 0x0002040810204081ULL >> 56);
}

int page_change_compare(struct page_change *change, const uint8_t *old)
{
	size_t at = 0;
	memset(change->mask, 0, sizeof change->mask);
	if (memcmp(change->bytes, old, change->length) == 0)
		return 0;
	for (; at + 8 <= change->length; at += 8)
		change->mask[at / 8] = compare_word(change->bytes + at, old + at);
	for (; at < change->length; at++)
		change->mask[at / 8] |= (change->bytes[at] != old[at]) << at % 8;
	return 1;
}

/* Returns a word in which each byte is 0xff if its bit is set. */
static uint64_t spread(uint8_t bits)
{
	const uint64_t ones = 0x0101010101010101ULL;
	return ((((bits * ones) & 0x8040201008040201ULL) + 0x7f * ones) >> 7 & ones) * UINT8_MAX;
}

uint64_t page_change_hash_replaced(const struct page_change *change, const uint8_t *old)
{
	uint64_t words[PAGE_BYTES / 8] = { 0 };
	memcpy(words, old, change->length);
	for (size_t i = 0; i < mask_length(change); i++)
		words[i] &= spread(change->mask[i]);
	return extents_hash(words, change->length);
}

uint8_t *page_change_encode_masked(const struct page_change *change, const uint8_t *old, uint8_t *out)
{
	size_t words = mask_length(change);
	uint64_t hash = old == NULL ? 0 : page_change_hash_replaced(change, old);
	*out++ = CHANGE_MASKED;
	memcpy(out, &hash, sizeof hash);
	out += sizeof hash;
	memcpy(out, change->mask, words);
	out += words;
	for (size_t i = 0; i < words; i++) {
		if (change->mask[i] == UINT8_MAX) {
			memcpy(out, change->bytes + 8 * i, 8);
			out += 8;
			continue;
		}
		for (unsigned bits = change->mask[i]; bits != 0; bits &= bits - 1)
			*out++ = change->bytes[8 * i + __builtin_ctz(bits)];
	}
	return out;
}

uint8_t *page_change_encode_hashed(const struct page_change *change, uint64_t hash, uint8_t *out)
{
	*out++ = CHANGE_HASHED;
	memcpy(out, &hash, sizeof hash);
	memcpy(out + sizeof hash, change->bytes, change->length);
	return out + sizeof hash + change->length;
}

/* Returns whether the input had that many bytes. */
static inline int take(void *out, size_t length, const uint8_t **in, const uint8_t *end)
{
	if ((size_t)(end - *in) < length)
		return 0;
	memcpy(out, *in, length);
	*in += length;
	return 1;
}

static int take_masked(struct page_change *change, const uint8_t **in, const uint8_t *end)
{
	const uint8_t *next = *in;
	size_t words = mask_length(change), rest = change->length % 8;
	if (!take(change->mask, words, &next, end) || (rest > 0 && change->mask[words - 1] >> rest != 0))
		return 0;
	for (size_t i = 0; i < words; i++) {
		if (change->mask[i] == UINT8_MAX && take(change->bytes + 8 * i, 8, &next, end))
			continue;
		for (unsigned bits = change->mask[i]; bits != 0; bits &= bits - 1) {
			if (next == end)
				return 0;
			change->bytes[8 * i + __builtin_ctz(bits)] = *next++;
		}
	}
	*in = next;
	return 1;
}

int page_change_decode(struct page_change *change, uint64_t *hash, const uint8_t **in, const uint8_t *end)
{
	int kind = *in < end ? *(*in)++ : -1;
	memset(change->mask, 0, sizeof change->mask);
	switch (kind) {
	case CHANGE_NONE:
		return kind;
	case CHANGE_MASKED:
		return take(hash, sizeof *hash, in, end) && take_masked(change, in, end) ? kind : -1;
	case CHANGE_HASHED:
		return take(hash, sizeof *hash, in, end) && take(change->bytes, change->length, in, end) ? kind : -1;
	default:
		return -1;
	}
}
