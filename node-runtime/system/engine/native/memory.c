// Converts between JavaScript's strings, typed arrays and addresses.
#include "engine.h"

uint8_t *bytes_of(JSContext *ctx, JSValueConst array, size_t *length)
{
	size_t offset, whole;
	JSValue buffer = JS_GetTypedArrayBuffer(ctx, array, &offset, length, NULL);
	if (JS_IsException(buffer))
		return NULL;
	uint8_t *bytes = JS_GetArrayBuffer(ctx, &whole, buffer);
	JS_FreeValue(ctx, buffer);
	return bytes == NULL ? NULL : bytes + offset;
}

NATIVE(address_of)
{
	size_t length;
	uint8_t *bytes = bytes_of(ctx, argv[0], &length);
	return bytes == NULL ? JS_EXCEPTION : JS_NewInt64(ctx, (uintptr_t)bytes);
}

NATIVE(memory_at)
{
	int64_t address, length;
	if (JS_ToInt64Ext(ctx, &address, argv[0]) != 0 || JS_ToInt64Ext(ctx, &length, argv[1]) != 0)
		return JS_EXCEPTION;
	return JS_NewArrayBuffer(ctx, (uint8_t *)(uintptr_t)address, length, NULL, NULL, 0);
}

NATIVE(decode_utf8)
{
	size_t length;
	uint8_t *bytes = bytes_of(ctx, argv[0], &length);
	return bytes == NULL ? JS_EXCEPTION : JS_NewStringLen(ctx, (char *)bytes, length);
}

/** QuickJS creates strings only from UTF-8. */
NATIVE(decode_latin1)
{
	size_t length, used = 0;
	uint8_t *bytes = bytes_of(ctx, argv[0], &length);
	char *utf8 = bytes == NULL ? NULL : js_malloc(ctx, 2 * length + 1);
	if (utf8 == NULL)
		return JS_EXCEPTION;
	for (size_t i = 0; i < length; i++) {
		if (bytes[i] >= 0x80)
			utf8[used++] = 0xc0 | bytes[i] >> 6;
		utf8[used++] = bytes[i] & (bytes[i] >= 0x80 ? 0xbf : 0x7f);
	}
	JSValue text = JS_NewStringLen(ctx, utf8, used);
	js_free(ctx, utf8);
	return text;
}

NATIVE(encode_utf8)
{
	size_t length;
	const char *utf8 = JS_ToCStringLen(ctx, &length, argv[0]);
	if (utf8 == NULL)
		return JS_EXCEPTION;
	JSValue buffer = JS_NewArrayBufferCopy(ctx, (const uint8_t *)utf8, length);
	JS_FreeCString(ctx, utf8);
	return buffer;
}

/** Keeps the low byte of each UTF-16 code unit, as Node.js does. In CESU-8, each unit is a sequence of its own. */
NATIVE(encode_latin1)
{
	size_t length, used = 0;
	const char *cesu8 = JS_ToCStringLen2(ctx, &length, argv[0], 1);
	uint8_t *bytes = cesu8 == NULL ? NULL : js_malloc(ctx, length + 1);
	for (size_t i = 0; bytes != NULL && i < length; i++) {
		uint8_t byte = cesu8[i];
		if ((byte & 0xc0) == 0x80)
			bytes[used - 1] = bytes[used - 1] << 6 | (byte & 0x3f);
		else
			bytes[used++] = byte;
	}
	JSValue buffer = bytes == NULL ? JS_EXCEPTION : JS_NewArrayBufferCopy(ctx, bytes, used);
	js_free(ctx, bytes);
	JS_FreeCString(ctx, cesu8);
	return buffer;
}

void add_memory(JSContext *ctx, JSValueConst host)
{
	static const JSCFunctionListEntry members[] = {
		JS_CFUNC_DEF("addressOf", 1, address_of),
		JS_CFUNC_DEF("memoryAt", 2, memory_at),
		JS_CFUNC_DEF("decodeUtf8", 1, decode_utf8),
		JS_CFUNC_DEF("decodeLatin1", 1, decode_latin1),
		JS_CFUNC_DEF("encodeUtf8", 1, encode_utf8),
		JS_CFUNC_DEF("encodeLatin1", 1, encode_latin1),
	};
	JS_SetPropertyFunctionList(ctx, host, members, COUNT(members));
}
