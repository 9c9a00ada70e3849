/* The digests of blocks and the signatures of tickets, both with BLAKE2b of libsodium. */
#define _GNU_SOURCE
#include "blocks.h"

#include <string.h>

#include "process.h"

#ifdef __x86_64__

#include <sodium.h>

/* Debian compiles libsodium for glibc, and this is the only function that musl lacks. */
#ifndef __GLIBC__
void __explicit_bzero_chk(void *bytes, size_t length, size_t capacity)
{
	if (length > capacity)
		die("libsodium has overrun a buffer");
	explicit_bzero(bytes, length);
}
#endif

int blocks_start(void)
{
	return sodium_init() >= 0;
}

static void hash(const void *data, size_t length, const uint8_t *key, uint8_t digest[DIGEST_BYTES])
{
	crypto_generichash_blake2b(digest, DIGEST_BYTES, data, length, key, key == NULL ? 0 : DIGEST_BYTES);
}

#else

int blocks_start(void)
{
	return 0;
}

static void hash(const void *data, size_t length, const uint8_t *key, uint8_t digest[DIGEST_BYTES])
{
	(void)data;
	(void)key;
	(void)digest;
	die("cannot hash a block of %zu bytes on a 32-bit member", length);
}

#endif

void block_digest(const void *data, size_t length, uint8_t digest[DIGEST_BYTES])
{
	hash(data, length, NULL, digest);
}

void ticket_sign(struct block_ticket *ticket, const struct block_role *holder, const struct in6_addr *asker)
{
	enum { SIGNED_BYTES = offsetof(struct block_ticket, mac) };
	uint8_t text[SIGNED_BYTES + sizeof *asker];
	memcpy(text, ticket, SIGNED_BYTES);
	memcpy(text + SIGNED_BYTES, asker, sizeof *asker);
	hash(text, sizeof text, holder->key, ticket->mac);
}

int ticket_is_signed(const struct block_ticket *ticket, const struct block_role *holder, const struct in6_addr *asker)
{
	struct block_ticket expected = *ticket;
	ticket_sign(&expected, holder, asker);
	return role_has_key(holder) && are_equal_secrets(expected.mac, ticket->mac, DIGEST_BYTES);
}

int role_has_key(const struct block_role *role)
{
	return !are_equal_secrets(role->key, (uint8_t[DIGEST_BYTES]){ 0 }, DIGEST_BYTES);
}
