/* Decodes executable sections from start to end. Data among the code can only add a trait. */
#define _GNU_SOURCE
#include "code.h"

#include <elf.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "native/io.h"
#include "process.h"

enum { CHUNK_BYTES = 64 * 1024, MAX_SITES = 1 << 18, MAX_NAME_BYTES = 1 << 16, START_BYTES = 64, CALL = 0xe8 };

/* Hand-written code has tables among its instructions. One in twelve of their bytes decodes as no instruction. */
enum { DOUBTFUL_INSTRUCTIONS = 100 };

/* For which CPUs the code around a site was compiled. In a static program, only nearby code is not glibc's. */
enum style { NO_STYLE, FOR_ANY_CPU, FOR_NEW_CPU, IS_LZCNT };
enum { NEARBY_BYTES = 128 };

struct scan {
	struct code *code;
	int fd;
	/* The position of the file's start in `fd`, and the offset at which its own code ends. */
	uint64_t base, own_end, enough;
	/* Without this limit, a small file with overlapping parts could take very long. */
	uint64_t bytes_left;
	enum style style;
	uint64_t generic_at;
	/* The two registers of the last `lea -1(A), B`, as a mask. */
	unsigned decremented;
	/* While it is above 0, the bytes may be a table, which a breakpoint would corrupt. */
	int doubt;
	uint8_t *site_styles;
};

/* Whether a build for a CPU with BMI would have used SHLX or BLSR in the place of this instruction. */
static int avoids_bmi(struct scan *scan, const struct instruction *is, const uint8_t *bytes)
{
	unsigned mode = is->modrm >> 6, reg = is->modrm >> 3 & 7;
	unsigned pair = 1U << (reg | (is->rex & 4U) << 1) | 1U << ((is->modrm & 7U) | (is->rex & 1U) << 3);
	if (is->map != 0 || is->operand_bytes == 2)
		return 0;
	if (is->opcode == 0x8d)
		scan->decremented = mode == 1 && bytes[is->modrm_offset + 1] == 0xff ? pair : 0;
	return mode == 3 &&
	       ((is->opcode == 0xd3 && reg >= 4) || ((is->opcode | 2) == 0x23 && pair == scan->decremented));
}

static void note_style(struct scan *scan, uint64_t traits, uint64_t offset)
{
	if (traits & (BIT(AVX) | BIT(AVX512) | BIT(BMI) | BIT(LZCNT)))
		scan->style = FOR_NEW_CPU;
	if (!(traits & BIT(GENERIC)))
		return;
	scan->style = FOR_ANY_CPU;
	scan->generic_at = offset;
	for (uint32_t i = scan->code->site_count; i-- > 0 && offset - scan->code->sites[i] < NEARBY_BYTES;)
		if (scan->site_styles[i] == NO_STYLE)
			scan->site_styles[i] = FOR_ANY_CPU;
}

static void note(struct scan *scan, uint64_t traits, uint64_t offset)
{
	struct code *code = scan->code;
	code->traits |= traits;
	if (offset >= scan->own_end || traits == 0)
		return;
	code->own |= traits;
	note_style(scan, traits, offset);
	if (!(traits & (BIT(LZCNT) | BIT(REP_BSF))) || scan->doubt > 0)
		return;
	if (code->site_count == MAX_SITES || offset > UINT32_MAX || code->sites == NULL || scan->site_styles == NULL) {
		code->traits |= BIT(UNKNOWN);
		return;
	}
	int is_far =
		(code->flags & CODE_STATIC) && scan->style == FOR_ANY_CPU && offset - scan->generic_at > NEARBY_BYTES;
	scan->site_styles[code->site_count] = (uint8_t)(traits & BIT(LZCNT) ? IS_LZCNT
	                                                : is_far            ? NO_STYLE
	                                                                    : scan->style);
	code->sites[code->site_count++] = (uint32_t)offset;
}

static void scan_range(struct scan *scan, uint64_t at, uint64_t bytes)
{
	static uint8_t chunk[CHUNK_BYTES + 2 * DECODE_BYTES];
	struct instruction instruction;
	if (bytes > scan->bytes_left)
		return note(scan, BIT(UNKNOWN), UINT64_MAX);
	scan->bytes_left -= bytes;
	scan->doubt = 0;
	for (uint64_t end = at + bytes; at < end && !(scan->code->own & scan->enough);) {
		size_t length = end - at < CHUNK_BYTES + DECODE_BYTES ? end - at : CHUNK_BYTES + DECODE_BYTES, i = 0;
		if (pread(scan->fd, chunk, length, (off_t)(scan->base + at)) != (ssize_t)length)
			return note(scan, BIT(UNKNOWN), UINT64_MAX);
		memset(chunk + length, 0, DECODE_BYTES);
		while (i < length && i < CHUNK_BYTES) {
			int size = decode(chunk + i, &instruction);
			if (size > 0)
				note(scan,
				     avoids_bmi(scan, &instruction, chunk + i) ? BIT(GENERIC)
				                                               : instruction_traits(&instruction),
				     at + i);
			scan->doubt = size == 0 ? DOUBTFUL_INSTRUCTIONS : scan->doubt - (scan->doubt > 0);
			i += size > 0 ? (size_t)size : 1;
		}
		at += i;
	}
}

static struct scan begin(int fd, struct code *code)
{
	*code = (struct code){ .sites = malloc(MAX_SITES * sizeof *code->sites) };
	return (struct scan){ .code = code, .fd = fd, .own_end = UINT64_MAX, .site_styles = calloc(MAX_SITES, 1) };
}

/* Code for any CPU uses the encoding of TZCNT where BSF gives the same result. Its other instructions give it away. */
static void finish(struct scan *scan)
{
	struct code *code = scan->code;
	uint32_t kept = 0;
	int is_static = (code->flags & CODE_STATIC) != 0;
	int is_new = (code->own & (BIT(BMI) | BIT(LZCNT))) && (is_static || !(code->own & BIT(CPUID)));
	int is_generic = !is_static && (code->own & BIT(GENERIC));
	for (uint32_t i = 0; i < code->site_count; i++) {
		int style = scan->site_styles[i];
		if (!is_new && (style == FOR_ANY_CPU || (style == NO_STYLE && is_generic)))
			continue;
		code->sites[kept++] = code->sites[i];
		code->own |= style == IS_LZCNT ? 0 : BIT(TZCNT);
	}
	code->site_count = kept;
	code->flags |= code->own & scan->enough ? CODE_PARTIAL : 0;
	code->own &= BIT(TRAIT_COUNT) - 1;
	code->traits = (code->traits | code->own) & (BIT(TRAIT_COUNT) - 1);
	free(scan->site_styles);
}

/* Returns an allocated copy, or NULL. */
static void *read_part(int fd, uint64_t offset, size_t bytes)
{
	void *part = bytes == 0 ? NULL : malloc(bytes);
	if (part != NULL && pread(fd, part, bytes, (off_t)offset) == (ssize_t)bytes)
		return part;
	free(part);
	return NULL;
}

/* A linker puts glibc after the program's own code. Its first function is the one that glibc's _start calls. */
static void find_static_glibc(struct scan *scan, uint64_t entry)
{
	uint8_t code[START_BYTES + DECODE_BYTES] = { 0 };
	struct instruction is;
	if (pread(scan->fd, code, START_BYTES, (off_t)entry) <= 0 || !memmem(code, 10, "\x31\xed\x49\x89\xd1\x5e", 6))
		return;
	for (int at = 0, size; at < START_BYTES && (size = decode(code + at, &is)) > 0; at += size)
		if (is.map == 0 && is.opcode == CALL) {
			int64_t distance = at + size + (int64_t)(int32_t)get_u32le(code + at + size - 4);
			scan->own_end = distance > 0 ? entry + (uint64_t)distance : UINT64_MAX;
			scan->code->flags |= CODE_STATIC;
			return;
		}
}

/* A Go program refuses to start on a CPU that is too old. With parts in C, it has unwind tables. */
static int is_pure_go(int fd, const Elf64_Shdr *names)
{
	char *text = names->sh_size > MAX_NAME_BYTES ? NULL : read_part(fd, names->sh_offset, names->sh_size);
	int result = text != NULL && memmem(text, names->sh_size, ".gopclntab", 10) != NULL &&
	             memmem(text, names->sh_size, ".eh_frame", 9) == NULL;
	free(text);
	return result;
}

static int names_glibc_loader(int fd, const Elf64_Phdr *segment)
{
	char end[sizeof LOADER_NAME];
	return pread(fd, end, sizeof end, (off_t)(segment->p_offset + segment->p_filesz - sizeof end)) == sizeof end &&
	       memcmp(end, LOADER_NAME, sizeof end) == 0;
}

static void scan_file(struct scan *scan, const Elf64_Ehdr *header, const Elf64_Phdr *segments)
{
	Elf64_Shdr *sections = read_part(scan->fd, header->e_shoff, header->e_shnum * sizeof *sections);
	uint64_t entry = 0;
	int has_loader = 0, has_sections = 0;
	for (const Elf64_Phdr *its = segments; its < segments + header->e_phnum; its++) {
		has_loader |= its->p_type == PT_INTERP;
		if (its->p_type == PT_INTERP && names_glibc_loader(scan->fd, its))
			scan->code->flags |= CODE_USES_GLIBC_LOADER;
		if (its->p_type == PT_LOAD && header->e_entry - its->p_vaddr < its->p_filesz)
			entry = its->p_offset + header->e_entry - its->p_vaddr;
	}
	if (!has_loader)
		find_static_glibc(scan, entry);
	if (sections != NULL && header->e_shstrndx < header->e_shnum &&
	    is_pure_go(scan->fd, sections + header->e_shstrndx))
		scan->own_end = 0;
	for (int i = 0; sections != NULL && i < header->e_shnum; i++)
		if (sections[i].sh_type == SHT_PROGBITS && (sections[i].sh_flags & SHF_EXECINSTR)) {
			scan_range(scan, sections[i].sh_offset, sections[i].sh_size);
			has_sections = 1;
		}
	free(sections);
	for (const Elf64_Phdr *its = segments; !has_sections && its < segments + header->e_phnum; its++)
		if (its->p_type == PT_LOAD && (its->p_flags & PF_X))
			scan_range(scan, its->p_offset, its->p_filesz);
}

int code_read(int fd, uint64_t enough, struct code *code)
{
	Elf64_Ehdr header;
	*code = (struct code){ 0 };
	if (pread(fd, &header, sizeof header, 0) != sizeof header || memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 ||
	    header.e_ident[EI_CLASS] != ELFCLASS64 || header.e_machine != EM_X86_64)
		return -1;
	Elf64_Phdr *segments = read_part(fd, header.e_phoff, header.e_phnum * sizeof *segments);
	if (segments == NULL)
		return -1;
	struct scan scan = begin(fd, code);
	scan.enough = enough;
	scan.bytes_left = (uint64_t)lseek(fd, 0, SEEK_END);
	scan_file(&scan, &header, segments);
	finish(&scan);
	free(segments);
	return 0;
}

void code_read_memory(int memory, uint64_t start, uint64_t end, uint64_t offset, struct code *code)
{
	struct scan scan = begin(memory, code);
	scan.base = start - offset;
	scan.bytes_left = end - start;
	scan_range(&scan, offset, end - start);
	finish(&scan);
}
