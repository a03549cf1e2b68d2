package main

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

const (
	ext4Shutdown        = 0x8004587D // EXT4_IOC_SHUTDOWN
	withoutJournalFlush = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH
)

// publish makes a directory available at a pod's path.
func publish(source, target string) error {
	if err := os.MkdirAll(target, 0o750); err != nil {
		return err
	}
	return unix.Mount(source, target, "", unix.MS_BIND, "")
}

// unpublish removes a pod's path, however often it was published.
func unpublish(target string) error {
	for unix.Unmount(target, unix.MNT_DETACH) == nil {
	}
	return ignoreMissing(os.Remove(target))
}

// isMountedAt returns whether a path is on the file system of a block device.
func isMountedAt(device, path string) bool {
	var ofDevice, ofPath unix.Stat_t
	if unix.Stat(device, &ofDevice) != nil || unix.Stat(path, &ofPath) != nil {
		return false
	}
	return ofPath.Dev == ofDevice.Rdev
}

// isMounted returns whether a block device is mounted in any mount namespace.
func isMounted(device string) (bool, error) {
	file, err := os.OpenFile(device, os.O_RDONLY|os.O_EXCL, 0)
	if errors.Is(err, unix.EBUSY) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return false, file.Close()
}

// shutDown discards the unsynced writes of a mounted ext4 file system, and fails every later write.
//
// The file system is mounted in another mount namespace. A second mount, without a mount point, reaches it from here.
func shutDown(device string) error {
	configuration, err := unix.Fsopen("ext4", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return err
	}
	defer unix.Close(configuration)
	if err := unix.FsconfigSetString(configuration, "source", device); err != nil {
		return err
	}
	if err := unix.FsconfigCreate(configuration); err != nil {
		return err
	}
	mount, err := unix.Fsmount(configuration, unix.FSMOUNT_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(mount)
	root, err := unix.Openat(mount, ".", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(root)
	return unix.IoctlSetPointerInt(root, ext4Shutdown, withoutJournalFlush)
}

func ignoreMissing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
