/* What a user gives her hosts. docs/internals/confinement.md has the design. */
#ifndef HOMEFS_GRANT_H
#define HOMEFS_GRANT_H

/* jobs/home-services/core/grant-rules.ts chooses them. */
enum rule_kind {
	RULE_NONE = 0,
	RULE_WRITE = 'w',
	RULE_READ = 'r',
	/* Like RULE_READ, for the software of the system. */
	RULE_SYSTEM = 's',
	/* The jobs have a private directory in its place. */
	RULE_PRIVATE = 'p',
	RULE_HIDE = 'h',
	/* The others are default rules. The first rule is one of these two, and the second one closes no file by its
	   mode. */
	RULE_ALL = 'a',
	RULE_ALL_MODES = 'A',
	RULE_CLOSED = 'c',
	/* The home directory, one of its hidden entries, and a place inside such an entry. */
	RULE_HOME = 'H',
	RULE_ENTRY = 'e',
	RULE_INSIDE = 'i',
};

struct rule {
	enum rule_kind kind;
	/* `source` is what the jobs see at `path`. It differs only for RULE_PRIVATE. */
	const char *path, *source;
};

enum { MAX_RULES = 1024 };

/* Parents come first. */
extern struct rule rules[MAX_RULES];
extern int rule_count;

/* Takes the arguments up to "--" or the end, each KIND:SOURCE:PATH, and returns the others. */
char **grant_parse(char **args);

/* Whether the rules are the default ones of a user without a list. Only the server's own checks enforce those. */
int grant_is_default(void);

/* Whether they are those of a confined user. */
int grant_is_list(void);

/* Returns the innermost of the first `count` rules that contains the path, or NULL. */
const struct rule *grant_rule_among(const char *path, int count);
enum rule_kind grant_kind_among(const char *path, int count);
enum rule_kind grant_kind_of(const char *path);

int grant_allows_reading(enum rule_kind kind);
int grant_allows_writing(enum rule_kind kind);

/* Whether the path is that of a rule, or lies above one. A path that is exempt from the default rules does not count.
 */
int grant_leads_to_rule(const char *path);

/* Returns an O_PATH descriptor or -1. It follows no link, because a host may have put one in the place of a directory.
 */
int grant_open_exactly(const char *path);

/* The same, but the last name may be a link, which is then opened itself. */
int grant_open_itself(const char *path);

#endif
