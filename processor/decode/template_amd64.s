//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// 0 to 15; then the weights by which neighbouring digits, pairs and fours are put together.
DATA digits<>+0(SB)/8, $0x0706050403020100
DATA digits<>+8(SB)/8, $0x0f0e0d0c0b0a0908
DATA digits<>+16(SB)/8, $0x010a010a010a010a
DATA digits<>+24(SB)/8, $0x010a010a010a010a
DATA digits<>+32(SB)/8, $0x0001006400010064
DATA digits<>+40(SB)/8, $0x0001006400010064
DATA digits<>+48(SB)/8, $0x0001271000012710
DATA digits<>+56(SB)/8, $0x0001271000012710
GLOBL digits<>(SB), RODATA|NOPTR, $64

DATA bytes<>+0(SB)/4, $0x22222222  // quote
DATA bytes<>+4(SB)/4, $0x5c5c5c5c  // backslash
DATA bytes<>+8(SB)/4, $0x20202020  // space
DATA bytes<>+12(SB)/4, $0x46464646 // moves the digits to 118..127, the greatest signed bytes
DATA bytes<>+16(SB)/4, $0x76767676 // 118
DATA bytes<>+20(SB)/4, $0x30303030 // zero
GLOBL bytes<>(SB), RODATA|NOPTR, $24

// func follow(pieces *piece, from int, record *byte, size, at int) (stop, end int)
//
// DI is the piece, SI the place in the record, R8 the record's start and R9 its end.
TEXT ·follow(SB), NOSPLIT, $0-56
	MOVQ         from+8(FP), DI
	IMULQ        $piece__size, DI
	ADDQ         pieces+0(FP), DI
	MOVQ         record+16(FP), R8
	MOVQ         size+24(FP), R9
	ADDQ         R8, R9
	MOVQ         at+32(FP), SI
	ADDQ         R8, SI
	VPBROADCASTD bytes<>+0(SB), Y8
	VPBROADCASTD bytes<>+4(SB), Y9
	VPBROADCASTD bytes<>+8(SB), Y10
	VPBROADCASTD bytes<>+12(SB), Y11
	VPBROADCASTD bytes<>+16(SB), Y12
	JMP          compare

next:
	ADDQ $piece__size, DI

compare:
	MOVQ      SI, DX
	MOVL      piece_size(DI), AX
	ADDQ      AX, SI
	CMPQ      SI, R9
	JHI       differs
	VMOVDQU   (DX), Y0
	VPCMPEQB  piece_text(DI), Y0, Y0
	VPMOVMSKB Y0, AX
	ANDNL     piece_mask(DI), AX, AX
	JNE       differs
	MOVBLZX   piece_then(DI), R10
	CMPL      R10, $const_thenWanted
	JHI       novalue
	MOVBLZX   (SI), BX
	CMPL      BX, $0x22
	JNE       number
	LEAQ      1(SI), DX

text:
	// Up to a quote, a backslash, a control character or a byte beyond ASCII. The last two are below a space as signed bytes.
	VMOVDQU   (DX), Y0
	VPCMPEQB  Y8, Y0, Y1
	VPCMPEQB  Y9, Y0, Y2
	VPCMPGTB  Y0, Y10, Y3
	VPOR      Y1, Y2, Y1
	VPOR      Y1, Y3, Y1
	VPMOVMSKB Y1, AX
	TZCNTL    AX, AX
	JCS       longer
	CMPB      (DX)(AX*1), $0x22
	JNE       stop
	LEAQ      1(DX)(AX*1), CX
	TESTL     R10, R10
	JEQ       skip
	MOVB      $const_foundText, piece_found(DI)
	LEAQ      1(SI), BX
	SUBQ      R8, BX
	MOVL      BX, piece_start(DI)
	ADDQ      AX, DX
	SUBQ      R8, DX
	MOVQ      DX, piece_number(DI)

skip:
	// The value ends at CX. Where its length is always the same, SI does not depend on CX, and the processor goes on before it knows CX.
	SUBQ SI, CX
	MOVL piece_length(DI), AX
	MOVL piece_doubt(DI), BX
	SUBL $1, BX
	JCC  doubtful
	CMPL CX, AX
	JNE  doubtful
	ADDQ AX, SI
	JMP  next

doubtful:
	ADDQ    CX, SI
	MOVL    $const_firstDoubt, DX
	CMPL    CX, AX
	CMOVLNE DX, BX
	MOVL    BX, piece_doubt(DI)
	MOVL    CX, piece_length(DI)
	JMP     next

longer:
	ADDQ $32, DX
	CMPQ DX, R9
	JCS  text
	JMP  differs

number:
	// R11 is 1 behind a minus sign. CX is where the whole part ends, DX where the number does.
	CMPL      BX, $0x39
	JHI       word
	VPADDB    (SI), Y11, Y0
	VPCMPGTB  Y0, Y12, Y0
	VPMOVMSKB Y0, AX
	XORL      R11, R11
	CMPL      BX, $0x2d
	SETEQ     R11
	XORL      R11, AX
	TZCNTL    AX, CX
	JCS       stop
	MOVL      CX, R12
	SUBL      R11, R12             // digits of the whole part
	JEQ       stop
	XORL      R13, R13
	CMPB      (SI)(R11*1), $0x30
	SETEQ     R13
	IMULL     R12, R13
	CMPL      R13, $1
	JHI       stop                 // a leading zero
	MOVL      CX, DX
	XORL      R13, R13             // places
	CMPB      (SI)(CX*1), $0x2e
	JNE       ended
	BLSRL     AX, AX
	TZCNTL    AX, DX
	JCS       stop
	LEAL      -1(DX), R13
	SUBL      CX, R13
	JEQ       stop

ended:
	MOVBLZX (SI)(DX*1), AX
	ORL     $0x20, AX
	CMPL    AX, $0x65
	JEQ     stop              // an exponent
	LEAQ    (SI)(DX*1), CX
	TESTL   R10, R10
	JEQ     skip

	// The digits move to the end of sixteen bytes, without the point.
	LEAL         -16(R12)(R13*1), AX
	TESTL        AX, AX
	JGE          stop
	VMOVD        AX, X1
	VPBROADCASTB X1, X1
	VPADDB       digits<>+0(SB), X1, X1
	DECL         R12
	VMOVD        R12, X2
	VPBROADCASTB X2, X2
	VPCMPGTB     X2, X1, X2
	VPSUBB       X2, X1, X1
	VPBROADCASTD bytes<>+20(SB), X2
	VPXOR        (SI)(R11*1), X2, X0
	VPSHUFB      X1, X0, X0
	VPMADDUBSW   digits<>+16(SB), X0, X0
	VPMADDWD     digits<>+32(SB), X0, X0
	VPACKUSDW    X0, X0, X0
	VPMADDWD     digits<>+48(SB), X0, X0
	VMOVQ        X0, AX
	MOVL         AX, BX
	SHRQ         $32, AX
	IMULQ        $100000000, BX
	ADDQ         BX, AX
	NEGQ         R11
	XORQ         R11, AX
	SUBQ         R11, AX
	MOVQ         AX, piece_number(DI)
	MOVB         R13, piece_found(DI)
	JMP          skip

word:
	TESTL R10, R10
	JNE   stop
	MOVL  (SI), AX
	LEAQ  4(SI), CX
	CMPL  AX, $0x6c6c756e  // null
	JEQ   skip
	CMPL  AX, $0x65757274  // true
	JEQ   skip
	INCQ  CX
	CMPL  AX, $0x736c6166  // fals
	JNE   stop
	CMPB  4(SI), $0x65
	JEQ   skip
	JMP   stop

novalue:
	CMPL R10, $const_thenText
	JEQ  next

stop:
	SUBQ R8, SI
	JMP  leave

differs:
	MOVQ $-1, SI

leave:
	VZEROUPPER
	SUBQ pieces+0(FP), DI
	SHRQ $const_pieceShift, DI
	MOVQ DI, stop+40(FP)
	MOVQ SI, end+48(FP)
	RET
