/* Circular lists whose links are members of their items. */
#include "list.h"

void list_remove(struct list *link)
{
	if (link->next == NULL)
		return;
	link->next->previous = link->previous;
	link->previous->next = link->next;
	*link = (struct list){ 0 };
}

void list_add(struct list *list, struct list *link)
{
	list_remove(link);
	if (list->next == NULL)
		*list = (struct list){ list, list };
	*link = (struct list){ list->next, list };
	list->next->previous = link;
	list->next = link;
}
