package maps

import (
	"internal/abi"
	"unsafe"
)

// SimHash hashes a key that may hold an address.
var SimHash func(key *abi.Type, p unsafe.Pointer, seed uintptr) uintptr

func simHash(typ *abi.MapType, p unsafe.Pointer, seed uintptr) uintptr {
	if typ.Key.PtrBytes == 0 || typ.Key.Kind() == abi.String {
		return typ.Hasher(p, seed)
	}
	return SimHash(typ.Key, p, seed)
}

// simHash64 is simHash for a key of one word, which may be a pointer.
func simHash64(typ *abi.MapType, key uint64, seed uintptr) uintptr {
	return simHash(typ, abi.NoEscape(unsafe.Pointer(&key)), seed)
}
