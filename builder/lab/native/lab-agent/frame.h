/*
 * Frames of the lab's command channel. The TypeScript counterpart is builder/lab/frames.ts.
 * A frame is u32le payload length, u32le session id, u8 type, payload.
 */
#ifndef LAB_FRAME_H
#define LAB_FRAME_H

#include <stddef.h>
#include <stdint.h>

enum frame_type {
	FRAME_EXEC = 1,     /* flags, then the NUL-terminated arguments */
	FRAME_STDIN = 2,
	FRAME_STDIN_EOF = 3,
	FRAME_STDOUT = 4,
	FRAME_STDERR = 5,
	FRAME_EXIT = 6,     /* i32le: status, or 128 + signal */
	FRAME_SIGNAL = 7,   /* u8, to the process group */
	FRAME_HELLO = 8,    /* 8 bytes that identify the host; echoed back */
	FRAME_CONNECT = 9,  /* NUL-terminated path of a Unix socket */
	FRAME_WINDOW = 10,  /* u16le rows, u16le columns */
	FRAME_TAKEN = 11,   /* u32le count of stdin bytes that were consumed */
};

enum { EXEC_TTY = 1, EXEC_DETACH = 2 };

enum {
	FRAME_HEAD = 9,
	FRAME_MAX_PAYLOAD = 256 * 1024,
	STDIN_WINDOW = 64 * 1024, /* the maximum of unacknowledged stdin bytes per session */
};

struct frame {
	uint32_t id;
	uint8_t type;
	uint32_t length;
	unsigned char *payload; /* followed by a NUL */
};

/* Buffers the received bytes of one frame. */
struct frame_reader {
	size_t have;
	unsigned char bytes[FRAME_HEAD + FRAME_MAX_PAYLOAD + 1];
};

/* Reads available bytes. Returns 1 for a complete frame, 0 if more is needed, -1 on disconnect or an invalid frame. */
int frame_read(struct frame_reader *reader, int fd, struct frame *frame);

/* Sends a complete frame. Returns -1 if the other side is gone. */
int frame_send(int fd, uint32_t id, uint8_t type, const void *payload, uint32_t length);

#endif
