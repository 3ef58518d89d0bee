//go:build !purego

#include "textflag.h"

// func Bytes(from unsafe.Pointer, size int)
TEXT ·Bytes(SB), NOSPLIT, $0-16
	MOVQ from+0(FP), AX
	MOVQ size+8(FP), BX
	ADDQ AX, BX

line:
	PREFETCHT0 (AX)
	ADDQ       $64, AX
	CMPQ       AX, BX
	JCS        line
	PREFETCHT0 -1(BX)
	RET
