/* A table-driven length decoder. It knows the shape of instructions, and not their operands. */
#include "instruction.h"

enum { MAX_PREFIXES = 14, REX_W = 8 };

/*
 * What follows each opcode. `m` is a ModRM byte. `b`, `w` and `j` are immediates of 1, 2 and 4 bytes, `e` has 3, `z`
 * the operand size up to 4, `v` the operand size and `a` the address size. `B` and `Z` are `m` with `b` or `z`, which
 * `g` and `G` have only for TEST. `p` is a prefix, `r` is REX, and `x` is invalid.
 */
static const char ONE_BYTE[] = "mmmmbzxxmmmmbzxx"
			       "mmmmbzxxmmmmbzxx"
			       "mmmmbzpxmmmmbzpx"
			       "mmmmbzpxmmmmbzpx"
			       "rrrrrrrrrrrrrrrr"
			       "................"
			       "xxxmppppzZbB...."
			       "bbbbbbbbbbbbbbbb"
			       "BZxBmmmmmmmmmmmm"
			       "..........x....."
			       "aaaa....bz......"
			       "bbbbbbbbvvvvvvvv"
			       "BBw.xxBZe.w..bx."
			       "mmmmxxx.mmmmmmmm"
			       "bbbbbbbbjjxb...."
			       "p.pp..gG......mm";
static const char AFTER_0F[] = "mmmmx.....x.xm.B"
			       "mmmmmmmmmmmmmmmm"
			       "mmmmxxxxmmmmmmmm"
			       "......x.xxxxxxxx"
			       "mmmmmmmmmmmmmmmm"
			       "mmmmmmmmmmmmmmmm"
			       "mmmmmmmmmmmmmmmm"
			       "BBBBmmm.mmmmmmmm"
			       "jjjjjjjjjjjjjjjj"
			       "mmmmmmmmmmmmmmmm"
			       "...mBmmm...mBmmm"
			       "mmmmmmmmmmBmmmmm"
			       "mmBmBBBm........"
			       "mmmmmmmmmmmmmmmm"
			       "mmmmmmmmmmmmmmmm"
			       "mmmmmmmmmmmmmmmm";

static const uint8_t *read_prefixes(const uint8_t *at, struct instruction *instruction)
{
	for (int count = 0; count < MAX_PREFIXES && (ONE_BYTE[*at] == 'p' || ONE_BYTE[*at] == 'r'); count++, at++) {
		instruction->rex = ONE_BYTE[*at] == 'r' ? *at : 0;
		if (*at == 0x64 || *at == 0x65)
			instruction->segment = *at;
		if (*at == 0x66)
			instruction->operand_bytes = 2;
		if (*at == 0x67)
			instruction->address_bytes = 4;
		if (*at == 0xf2 || *at == 0xf3 || (*at == 0x66 && instruction->prefix == 0))
			instruction->prefix = *at;
	}
	if (instruction->rex & REX_W)
		instruction->operand_bytes = 8;
	return at;
}

/* Reads the escape bytes or the VEX, EVEX or XOP prefix, and returns the place of the opcode. */
static const uint8_t *read_map(const uint8_t *at, struct instruction *instruction)
{
	static const uint8_t prefixes[] = { 0, 0x66, 0xf3, 0xf2 };
	if (*at == 0x0f) {
		instruction->map = at[1] == 0x38 ? 2 : at[1] == 0x3a ? 3 : 1;
		return at + (instruction->map == 1 ? 1 : 2);
	}
	int is_short = *at == 0xc5, is_xop = *at == 0x8f && (at[1] & 0x1f) >= 8;
	if (!is_short && !is_xop && *at != 0xc4 && *at != 0x62)
		return at;
	uint8_t last = at[is_short ? 1 : 2];
	instruction->encoding = is_xop ? XOP : *at == 0x62 ? EVEX : VEX;
	instruction->map = is_short ? 1 : at[1] & (*at == 0x62 ? 7 : 0x1f);
	instruction->prefix = prefixes[last & 3];
	instruction->is_wide = last >> 2 & 1;
	return at + (is_short ? 2 : *at == 0x62 ? 4 : 3);
}

static char shape_of(const struct instruction *instruction)
{
	int map = instruction->map;
	char shape = AFTER_0F[instruction->opcode];
	if (instruction->encoding == XOP)
		return (char)(map == 8 ? 'B' : map == 9 ? 'm' : map == 10 ? 'Z' : 'x');
	if (map == 2 || map == 3)
		return map == 2 ? 'm' : 'B';
	if (instruction->encoding == LEGACY)
		return (char)(map == 0 ? ONE_BYTE[instruction->opcode] : shape);
	if (map == 1)
		return (char)(shape == 'B' || instruction->opcode == 0x77 ? shape : 'm');
	return instruction->encoding == EVEX && (map == 5 || map == 6) ? 'm' : 'x';
}

/* Includes the SIB byte and the displacement. */
static int modrm_length(const uint8_t *at)
{
	int mode = *at >> 6, has_sib = mode != 3 && (*at & 7) == 4, base = at[has_sib] & 7;
	return 1 + has_sib + (mode == 1 ? 1 : mode == 2 || (mode == 0 && base == 5) ? 4 : 0);
}

static int immediate_length(char shape, const struct instruction *instruction)
{
	int word = instruction->operand_bytes == 2 ? 2 : 4, is_test = (instruction->modrm & 0x30) == 0;
	switch (shape) {
	case 'b':
	case 'B':
		return 1;
	case 'w':
		return 2;
	case 'e':
		return 3;
	case 'j':
		return 4;
	case 'z':
	case 'Z':
		return word;
	case 'v':
		return instruction->operand_bytes;
	case 'a':
		return instruction->address_bytes;
	case 'g':
		return is_test;
	case 'G':
		return is_test * word;
	/* EXTRQ and INSERTQ. */
	default:
		return instruction->encoding == LEGACY && instruction->map == 1 && instruction->opcode == 0x78 &&
		                       instruction->prefix != 0
		               ? 2
		               : 0;
	}
}

int decode(const uint8_t *bytes, struct instruction *instruction)
{
	*instruction = (struct instruction){ .operand_bytes = 4, .address_bytes = 8 };
	const uint8_t *at = read_map(read_prefixes(bytes, instruction), instruction);
	instruction->opcode = *at++;
	char shape = shape_of(instruction);
	if (shape == 'x' || shape == 'p' || shape == 'r')
		return 0;
	if (shape == 'm' || (shape >= 'A' && shape <= 'Z') || shape == 'g') {
		instruction->modrm = *at;
		instruction->modrm_offset = (uint8_t)(at - bytes);
		at += modrm_length(at);
	}
	return (int)(at - bytes) + immediate_length(shape, instruction);
}
