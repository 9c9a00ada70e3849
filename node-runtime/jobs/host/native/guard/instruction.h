/* Finds the length and the opcode of a 64-bit x86 instruction (Intel SDM volume 2, appendix A). */
#ifndef GUARD_INSTRUCTION_H
#define GUARD_INSTRUCTION_H

#include <stdint.h>

/* The decoder may read this many bytes, whatever the instruction's length. */
enum { DECODE_BYTES = 32 };

enum encoding { LEGACY, VEX, EVEX, XOP };

struct instruction {
	enum encoding encoding;
	uint8_t map;    /* 0 for one-byte opcodes, 1 after 0F, 2 after 0F 38 and 3 after 0F 3A */
	uint8_t prefix; /* 0x66, 0xf2, 0xf3 or 0 */
	uint8_t opcode, modrm;
	uint8_t is_wide; /* VEX.L: it uses 256 bits */
	uint8_t rex, segment, operand_bytes, address_bytes, modrm_offset;
};

/* Returns the length, or 0 if the bytes are no instruction. */
int decode(const uint8_t *bytes, struct instruction *instruction);

#endif
