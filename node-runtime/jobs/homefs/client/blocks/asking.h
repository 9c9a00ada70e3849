/* Asks another host for a block, and checks it against home's digest. Any thread may call this. */
#ifndef HOMEFS_ASKING_H
#define HOMEFS_ASKING_H

#include "../../blocks.h"

enum ask_result { ASK_FOUND, ASK_MISSING, ASK_FAULT };

/* `data` has room for the holder's part. After a fault, further calls for that holder fail at once. */
enum ask_result ask_holder(const struct block_note *note, void *data);

/* The exchange itself, on a non-blocking connection. */
enum ask_result ask_on(int fd, const struct block_note *note, void *data);

#endif
