// These tests use real loop devices and mounts. tests/tooling/cluster/test_zonal_disks.py runs them in a private mount
// namespace.
package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const disk, oldHost, newHost = "disk", "machine-1", "machine-4"

func TestAttachedDiskIsRefusedToAnotherHostUntilItIsDetached(t *testing.T) {
	store := attachedDisk(t)
	must(t, store.attach(disk, oldHost))
	must(t, store.detach(disk, newHost))

	expectCode(t, store.attach(disk, newHost), codes.FailedPrecondition)
	expectCode(t, store.mount(disk, newHost, t.TempDir()), codes.NotFound)
	expectCode(t, store.remove(disk), codes.FailedPrecondition)

	must(t, store.detach(disk, oldHost))
	must(t, store.attach(disk, newHost))
	expectCode(t, store.mount(disk, oldHost, t.TempDir()), codes.NotFound)
}

func TestDetachFailsTheWritesOfARunningProcessAndKeepsOnlySyncedOnes(t *testing.T) {
	store := attachedDisk(t)
	ledger, err := os.Create(filepath.Join(mounted(t, store, oldHost), "ledger"))
	must(t, err)
	defer ledger.Close()
	must(t, write(ledger, "synced"))
	must(t, ledger.Sync())
	must(t, write(ledger, ", then only written"))

	must(t, store.detach(disk, oldHost))

	if write(ledger, ", then detached") == nil {
		t.Error("the old host can still write")
	}
	must(t, store.attach(disk, newHost))
	content, err := os.ReadFile(filepath.Join(mounted(t, store, newHost), "ledger"))
	must(t, err)
	// The journal can hold the new size of a file whose last block was not written.
	if string(bytes.TrimRight(content, "\x00")) != "synced" {
		t.Errorf("the new host reads %q", content)
	}
}

func TestUnmountOnTheOldHostDoesNotChangeADetachedDisk(t *testing.T) {
	store := attachedDisk(t)
	path := mounted(t, store, oldHost)
	ledger, err := os.Create(filepath.Join(path, "ledger"))
	must(t, err)
	must(t, ledger.Sync())
	must(t, ledger.Close())
	must(t, store.detach(disk, oldHost))
	before, err := os.ReadFile(store.image(disk))
	must(t, err)

	must(t, unix.Unmount(path, 0))

	after, err := os.ReadFile(store.image(disk))
	must(t, err)
	if !bytes.Equal(before, after) {
		t.Error("the old host changed the image")
	}
}

// attachedDisk returns a store with one disk, which is attached to the old host.
func attachedDisk(t *testing.T) diskStore {
	store := diskStore{root: t.TempDir()}
	must(t, store.create(disk, 16<<20))
	must(t, store.attach(disk, oldHost))
	t.Cleanup(func() {
		must(t, store.detach(disk, oldHost))
		must(t, store.detach(disk, newHost))
	})
	return store
}

func mounted(t *testing.T, store diskStore, machine string) string {
	path := t.TempDir()
	must(t, store.mount(disk, machine, path))
	t.Cleanup(func() { _ = unix.Unmount(path, 0) })
	return path
}

func write(file *os.File, text string) error {
	_, err := file.WriteString(text)
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectCode(t *testing.T, err error, expected codes.Code) {
	t.Helper()
	if status.Code(err) != expected {
		t.Errorf("expected %s, but got: %v", expected, err)
	}
}
