//go:build !purego

#include "textflag.h"

DATA special<>+0(SB)/4, $0x22222222 // quote
DATA special<>+4(SB)/4, $0x0a0a0a0a // line break
GLOBL special<>(SB), RODATA|NOPTR, $8

// func findSeparators(record []byte, separator byte, ends []uint32) (n int)
TEXT ·findSeparators(SB), NOSPLIT, $0-64
	MOVQ         record_base+0(FP), SI
	MOVQ         record_len+8(FP), R8
	MOVBLZX      separator+24(FP), AX
	MOVQ         ends_base+32(FP), DI
	MOVQ         ends_len+40(FP), R9
	VMOVD        AX, X8
	VPBROADCASTB X8, Y8
	VPBROADCASTD special<>+0(SB), Y9
	VPBROADCASTD special<>+4(SB), Y10
	XORL         BX, BX               // separators so far
	XORL         DX, DX               // the block's place
	MOVL         $-1, R10             // its bytes that count

block:
	VMOVDQU   (SI)(DX*1), Y0
	VPCMPEQB  Y9, Y0, Y1
	VPCMPEQB  Y10, Y0, Y2
	VPOR      Y0, Y1, Y1
	VPOR      Y2, Y1, Y1
	VPMOVMSKB Y1, AX
	TESTL     R10, AX
	JNE       refuse
	VPCMPEQB  Y8, Y0, Y0
	VPMOVMSKB Y0, AX
	ANDL      R10, AX

	// Eight places are written at a time, however many there are: a branch for each would cost more.
	POPCNTL AX, CX
	LEAQ    (DI)(BX*4), R11
	ADDQ    CX, BX
	LEAQ    8(BX), CX
	CMPQ    CX, R9
	JHI     refuse

#define PLACE(at) TZCNTL AX, CX; ADDL DX, CX; MOVL CX, at(R11); BLSRL AX, AX

places:
	PLACE(0)
	PLACE(4)
	PLACE(8)
	PLACE(12)
	PLACE(16)
	PLACE(20)
	PLACE(24)
	PLACE(28)
	LEAQ 32(R11), R11
	JNE  places

	ADDQ $32, DX
	MOVQ R8, CX
	SUBQ DX, CX
	JLE  leave
	CMPQ CX, $32
	JGE  block

	// The last block ends with the record, and so overlaps the one before.
	LEAQ -32(R8), DX
	NEGL CX
	SHLL CX, R10
	JMP  block

refuse:
	MOVQ $-1, BX

leave:
	VZEROUPPER
	MOVQ BX, n+56(FP)
	RET
