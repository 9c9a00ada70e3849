/* The operations that look up, create, rename and remove names. */
#ifndef HOMEFS_ENTRIES_H
#define HOMEFS_ENTRIES_H

#include "request.h"

operation entries_look_up, entries_symlink, entries_make_node, entries_make_directory, entries_link;
operation entries_remove, entries_rename;

/* A lookup for a listing. It fails for a special file, and for any name or file that the host may know already. */
operation entries_look_up_new;

/* Answers with the file of this O_PATH descriptor, which has the request's name, if any, in the request's node. */
int entries_answer(struct request *request, int fd);

/* Answers a lookup with a node that the host knows, under a name that it must not cache. */
int entries_answer_again(struct request *request, struct node *node);

/* Answers with the name that the request has created. `status` is that of the system call. */
int entries_answer_if_made(struct request *request, int status);

#endif
