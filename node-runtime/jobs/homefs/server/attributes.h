/* The operations that read and change attributes. */
#ifndef HOMEFS_ATTRIBUTES_H
#define HOMEFS_ATTRIBUTES_H

#include "request.h"

operation attributes_get, attributes_set, attributes_access, attributes_read_link;
operation attributes_get_extended, attributes_set_extended, attributes_remove_extended;

/* statfs(2) is also the barrier: it returns when the host sees every earlier change in every volume. */
operation attributes_of_volume;

#endif
