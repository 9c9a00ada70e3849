/* Compresses the payload of one frame with zstd. Only the event loop calls this. */
#include "compression.h"

#ifdef __x86_64__

#include <string.h>
#include <zstd.h>

#include "protocol.h"

/* Level 1 takes 9 ms for a megabyte. Higher levels would be slower than most links. */
enum { LEVEL = 1, MIN_BYTES = 1024 };

size_t compress_in_place(void *data, size_t length)
{
	static char compressed[MAX_PAYLOAD];
	static ZSTD_CCtx *context;
	if (length < MIN_BYTES || length > sizeof compressed ||
	    (context == NULL && (context = ZSTD_createCCtx()) == NULL))
		return length;
	size_t result = ZSTD_compressCCtx(context, compressed, length - length / 16, data, length, LEVEL);
	if (ZSTD_isError(result))
		return length;
	memcpy(data, compressed, result);
	return result;
}

const void *decompress(const void *compressed, size_t *length)
{
	static uint64_t data[MAX_PAYLOAD / sizeof(uint64_t)];
	static ZSTD_DCtx *context;
	if (*length < sizeof(uint32_t) || *(const uint32_t *)compressed != ZSTD_MAGICNUMBER)
		return NULL;
	/* The library would also decode the formats of its earliest versions, if one followed the first frame. */
	if (ZSTD_findFrameCompressedSize(compressed, *length) != *length)
		return NULL;
	if (context == NULL && (context = ZSTD_createDCtx()) == NULL)
		return NULL;
	*length = ZSTD_decompressDCtx(context, data, sizeof data, compressed, *length);
	return ZSTD_isError(*length) ? NULL : data;
}

#else

size_t compress_in_place(void *data, size_t length)
{
	(void)data;
	return length;
}

const void *decompress(const void *compressed, size_t *length)
{
	(void)compressed;
	(void)length;
	return NULL;
}

#endif
