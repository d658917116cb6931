//go:build unix

package node

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"lockstep/router/node/datadir"
)

// writable returns an error if this process can't write to a folder.
func writable(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }

// bindable returns an error if this process can't listen at an address. It binds a socket but never
// listens, so no client connects, and a starting node can still take the address.
func bindable(addr string) error {
	at, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		return err
	}
	if at.IP == nil { // ":7400" means all addresses
		at.IP = net.IPv4zero
	}
	family, to := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Port: at.Port, Addr: [16]byte(at.IP.To16())})
	if ip := at.IP.To4(); ip != nil {
		family, to = unix.AF_INET, &unix.SockaddrInet4{Port: at.Port, Addr: [4]byte(ip)}
	}
	socket, err := unix.Socket(family, unix.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	if err := unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return err
	}
	return unix.Bind(socket, to)
}

func inUse(err error) bool { return errors.Is(err, unix.EADDRINUSE) }

// idle reports whether it is certain that no node uses a data folder. That needs the system's list
// of locks, because trying the lock could keep a node from starting.
func idle(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, datadir.LockFile))
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	locks, err := os.ReadFile("/proc/locks")
	file, ok := info.Sys().(*syscall.Stat_t)
	return err == nil && ok && !strings.Contains(string(locks), ":"+strconv.FormatUint(file.Ino, 10)+" ")
}
