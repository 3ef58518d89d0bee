//go:build !purego

#include "textflag.h"

// func Bytes(from unsafe.Pointer, size int)
TEXT ·Bytes(SB), NOSPLIT, $0-16
	MOVD from+0(FP), R0
	MOVD size+8(FP), R1
	ADD  R0, R1, R1

line:
	PRFM (R0), PLDL1KEEP
	ADD  $64, R0
	CMP  R1, R0
	BLO  line
	SUB  $1, R1
	PRFM (R1), PLDL1KEEP
	RET
