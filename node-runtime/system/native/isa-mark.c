/* The mark is GNU_PROPERTY_X86_ISA_1_NEEDED of the x86-64 psABI. Its bit N stands for level N + 1. */
#define _GNU_SOURCE
#include "isa-mark.h"

#include <elf.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "io.h"

#define ISA_NEEDED 0xc0008002U

enum { MAX_SEGMENTS = 64, MAX_NOTE_BYTES = 1024, PROPERTY_NOTE = 5, ALIGNMENT = 8, PROPERTY_HEADER = 8 };

static uint64_t aligned(uint64_t bytes)
{
	return (bytes + ALIGNMENT - 1) & -(uint64_t)ALIGNMENT;
}

/* A property has a type, a size and a value. */
static uint32_t bits_in_properties(const uint8_t *bytes, uint64_t length)
{
	for (uint64_t at = 0; at + PROPERTY_HEADER + sizeof(uint32_t) <= length;) {
		uint32_t size = get_u32le(bytes + at + sizeof(uint32_t));
		if (get_u32le(bytes + at) == ISA_NEEDED && size == sizeof(uint32_t))
			return get_u32le(bytes + at + PROPERTY_HEADER);
		at += PROPERTY_HEADER + aligned(size);
	}
	return 0;
}

static uint32_t bits_in_notes(int fd, const Elf64_Phdr *segment)
{
	uint8_t bytes[MAX_NOTE_BYTES];
	Elf64_Nhdr note;
	size_t length = segment->p_filesz < sizeof bytes ? (size_t)segment->p_filesz : sizeof bytes;
	if (pread(fd, bytes, length, (off_t)segment->p_offset) != (ssize_t)length)
		return 0;
	for (uint64_t at = 0; at + sizeof note <= length;) {
		memcpy(&note, bytes + at, sizeof note);
		uint64_t content = aligned(at + sizeof note + note.n_namesz);
		if (content + note.n_descsz <= length && note.n_type == PROPERTY_NOTE &&
		    note.n_namesz == sizeof "GNU" && memcmp(bytes + at + sizeof note, "GNU", sizeof "GNU") == 0)
			return bits_in_properties(bytes + content, note.n_descsz);
		at = aligned(content + note.n_descsz);
	}
	return 0;
}

static int read_mark(int fd, struct isa_mark *mark)
{
	Elf64_Ehdr header;
	Elf64_Phdr segments[MAX_SEGMENTS];
	uint32_t bits = 0;
	ssize_t length = pread(fd, &header, sizeof header, 0);
	if (length != sizeof header || memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 ||
	    header.e_ident[EI_CLASS] != ELFCLASS64 || header.e_machine != EM_X86_64)
		return length < 0 ? -1 : 0;
	length = pread(fd, segments, sizeof segments, (off_t)header.e_phoff);
	for (int i = 0; i < header.e_phnum && i < length / (ssize_t)sizeof *segments; i++) {
		const Elf64_Phdr *its = &segments[i];
		if (its->p_type == PT_NOTE && its->p_align == ALIGNMENT)
			bits |= bits_in_notes(fd, its);
		if (its->p_type == PT_INTERP && its->p_filesz < sizeof mark->loader &&
		    pread(fd, mark->loader, (size_t)its->p_filesz, (off_t)its->p_offset) < 0)
			return -1;
	}
	for (int level = MIN_ISA_LEVEL; level <= MAX_ISA_LEVEL; level++)
		if (bits & 1U << (level - 1))
			mark->level = level;
	return length < 0 ? -1 : 0;
}

/* Without O_CLOEXEC, a guard does not take this open for one of ld.so. */
int isa_mark_read(const char *path, struct isa_mark *mark)
{
	*mark = (struct isa_mark){ 0 };
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY);
	if (fd < 0)
		return -1;
	int result = read_mark(fd, mark);
	close(fd);
	return result;
}
