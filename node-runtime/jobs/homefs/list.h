/* Circular lists whose links are members of their items. A zeroed list is empty. */
#ifndef HOMEFS_LIST_H
#define HOMEFS_LIST_H

#include <stddef.h>

struct list {
	struct list *next, *previous;
};

#define LIST_ITEM(link, type, member) ((type *)((char *)(link)-offsetof(type, member)))

/* The body may remove the current link, but no other. */
#define LIST_EACH(link, head)                                                                                          \
	for (struct list * (link) = (head)->next, *link##_next;                                                        \
	     (link) != NULL && (link) != (head) && (link##_next = (link)->next); (link) = link##_next)

static inline int list_is_empty(const struct list *list)
{
	return list->next == NULL || list->next == list;
}

/* Does nothing for a link that is in no list. */
void list_remove(struct list *link);

/* Makes the link the first of the list, wherever it was before. */
void list_add(struct list *list, struct list *link);

#endif
