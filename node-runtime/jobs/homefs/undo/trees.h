/* Looks into the directories that an undo moves or removes. No function follows a link. */
#ifndef HOMEFS_UNDO_TREES_H
#define HOMEFS_UNDO_TREES_H

#include "native/undo/undo-format.h"

typedef int foreign_test(const char *path, const struct undo_state *entry, uint64_t since);

/* Returns the allocated path of an entry below the directory that passes the test, or NULL. Caches do not count. */
char *trees_find(int directory, const char *path, foreign_test *is_foreign, uint64_t since);

/* Returns the allocated path of a cache in the directory that holds more than bytecode, or NULL. */
char *trees_find_cache(int directory, const char *path);

/* Removes the code that Python has compiled into the directory's __pycache__, which no log has. */
void trees_remove_bytecode(int directory);

#endif
