// The parts of the engine program, which runs the agent and the tools on QuickJS.
#pragma once
#include <stddef.h>

/* QuickJS's header has unused parameters and casts between function types. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
#pragma GCC diagnostic ignored "-Wcast-function-type"
#include "quickjs.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define NATIVE(name) static JSValue name(JSContext *ctx, JSValueConst self, int argc, JSValueConst *argv)

/** Returns the bytes of a typed array, or NULL with a pending exception. */
uint8_t *bytes_of(JSContext *ctx, JSValueConst array, size_t *length);

/** Each of these adds properties to the object that ../host.ts describes. */
void add_libc(JSContext *ctx, JSValueConst host);
void add_memory(JSContext *ctx, JSValueConst host);

/** Makes the x87 round as JavaScript requires. It does nothing on amd64. */
void round_to_double(void);
