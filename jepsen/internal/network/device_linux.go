package network

import (
	"fmt"
	"net"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// openTUN makes a TUN device in the namespace of the calling thread. It lasts until the file is closed.
func openTUN(name string, address netip.Prefix) (*os.File, error) {
	const path = "/dev/net/tun"
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	if err := setUpTUN(fd, name, address); err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("set up %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), path), nil // only now, since the file cannot be polled before it has a device
}

func setUpTUN(fd int, name string, address netip.Prefix) error {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return err
	}
	request.SetUint32(mtu)
	if err := configure(unix.SIOCSIFMTU, request); err != nil {
		return err
	}
	_ = request.SetInet4Addr(address.Addr().AsSlice()) // fails only for another length than four bytes
	if err := configure(unix.SIOCSIFADDR, request); err != nil {
		return err
	}
	_ = request.SetInet4Addr(net.CIDRMask(address.Bits(), 32))
	if err := configure(unix.SIOCSIFNETMASK, request); err != nil {
		return err
	}
	return bringUp(name)
}

// bringUp brings up an interface in the namespace of the calling thread.
func bringUp(name string) error {
	request, err := unix.NewIfreq(name)
	if err == nil {
		err = configure(unix.SIOCGIFFLAGS, request)
	}
	if err == nil {
		request.SetUint16(request.Uint16() | unix.IFF_UP)
		err = configure(unix.SIOCSIFFLAGS, request)
	}
	if err != nil {
		return fmt.Errorf("bring up %s: %w", name, err)
	}
	return nil
}

// configure makes one request of netdevice(7).
func configure(operation uint, request *unix.Ifreq) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return unix.IoctlIfreq(fd, operation, request)
}
