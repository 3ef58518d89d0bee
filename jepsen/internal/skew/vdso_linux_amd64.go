package skew

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
)

// The patch lies in the padding at the end of the vDSO: a setting, then the code.
const (
	patchSize   = 192
	settingSize = 32
)

// code is clock_gettime(clock in edi, *timespec in rsi). It changes only registers that a C function may change.
//
// A thread may be anywhere in it while the setting is replaced. So the code never changes, and it starts again if the version
// has changed under it: no answer mixes two settings, or applies an old one to a later time.
var code = []byte{
	0x4c, 0x8d, 0x0d, 0xd9, 0xff, 0xff, 0xff, // lea r9, [rip-39]: the setting
	0x4d, 0x8b, 0x01, // again: mov r8, [r9]: its Version
	0xb8, 0xe4, 0x00, 0x00, 0x00, // mov eax, 228: clock_gettime
	0x0f, 0x05, // syscall
	0x83, 0xff, 0x01, // cmp edi, 1: CLOCK_REALTIME is 0, CLOCK_MONOTONIC 1
	0x77, 0x32, // ja done: other clocks stay true
	0x48, 0x69, 0x0e, 0x00, 0xca, 0x9a, 0x3b, // imul rcx, [rsi], 1e9: the seconds
	0x48, 0x03, 0x4e, 0x08, // add rcx, [rsi+8]: the nanoseconds; rcx is t
	0x49, 0x8b, 0x41, 0x08, // mov rax, [r9+8]: Rate
	0x48, 0xf7, 0xe9, // imul rcx: rdx is t*Rate/2^64
	0x48, 0x01, 0xd1, // add rcx, rdx
	0x89, 0xf8, // mov eax, edi
	0x49, 0x8b, 0x44, 0xc1, 0x10, // mov rax, [r9+16+rax*8]: Wall or Monotonic
	0x48, 0x01, 0xc8, // add rax, rcx
	0x31, 0xd2, // xor edx, edx
	0xb9, 0x00, 0xca, 0x9a, 0x3b, // mov ecx, 1e9
	0x48, 0xf7, 0xf1, // div rcx
	0x48, 0x89, 0x06, // mov [rsi], rax: the seconds
	0x48, 0x89, 0x56, 0x08, // mov [rsi+8], rdx: the nanoseconds
	0x31, 0xc0, // xor eax, eax: success
	0x4d, 0x3b, 0x01, // done: cmp r8, [r9]
	0x75, 0xba, // jne again
	0xc3, // ret
}

// vdso is the vDSO of a process. A write to it gives the process a copy of its own.
type vdso struct {
	memory     *os.File
	start, end int64
	entry      int64 // of clock_gettime
}

func openVDSO(pid int) (*vdso, error) {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return nil, err
	}
	v := new(vdso)
	before, _, found := strings.Cut(string(maps), " [vdso]\n")
	if _, err := fmt.Sscanf(before[strings.LastIndex(before, "\n")+1:], "%x-%x", &v.start, &v.end); err != nil || !found {
		return nil, errors.New("the process has no vDSO")
	}
	v.memory, err = os.OpenFile(fmt.Sprintf("/proc/%d/mem", pid), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := v.findEntry(); err != nil {
		return nil, errors.Join(err, v.memory.Close())
	}
	return v, nil
}

// findEntry finds clock_gettime, and checks that the patch has room.
func (v *vdso) findEntry() error {
	image := make([]byte, v.end-v.start-patchSize)
	if _, err := v.memory.ReadAt(image, v.start); err != nil {
		return err
	}
	file, err := elf.NewFile(bytes.NewReader(image)) // it reads the section headers, which come last
	if err != nil {
		return fmt.Errorf("the vDSO has no room at its end: %w", err)
	}
	symbols, err := file.DynamicSymbols()
	if err != nil {
		return err
	}
	for _, symbol := range symbols {
		if symbol.Name == "__vdso_clock_gettime" {
			v.entry = v.start + int64(symbol.Value)
			return nil
		}
	}
	return errors.New("the vDSO has no clock_gettime")
}

// setting returns the setting in force. The padding is zeros, which is the setting of true clocks.
func (v *vdso) setting() (s setting, err error) {
	patch := make([]byte, patchSize)
	if _, err := v.memory.ReadAt(patch, v.end-patchSize); err != nil {
		return s, err
	}
	if !bytes.HasPrefix(patch[settingSize:], code) && !bytes.Equal(patch, make([]byte, patchSize)) {
		return s, errors.New("the end of the vDSO is in use")
	}
	_, err = binary.Decode(patch, binary.LittleEndian, &s)
	return s, err
}

// patch puts a setting in force. The process must be stopped.
func (v *vdso) patch(s setting) error {
	patch, err := binary.Append(nil, binary.LittleEndian, s)
	if err != nil {
		return err
	}
	if _, err := v.memory.WriteAt(append(patch, code...), v.end-patchSize); err != nil {
		return err
	}
	const jumpSize = 5
	distance := v.end - patchSize + settingSize - (v.entry + jumpSize)
	_, err = v.memory.WriteAt(binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(distance)), v.entry) // jmp code
	return err
}
