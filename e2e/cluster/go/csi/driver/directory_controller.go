package main

import (
	"context"
	"os"
	"path/filepath"
	"sync"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// directoryController makes and removes the directories. The id of a volume or a snapshot is its name.
type directoryController struct {
	csi.UnimplementedControllerServer
	root    string
	copying sync.Mutex
}

func (*directoryController) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	return controllerCapabilities(
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME,
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT,
	), nil
}

func (c *directoryController) CreateVolume(_ context.Context, request *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	response := &csi.CreateVolumeResponse{Volume: &csi.Volume{
		VolumeId:      request.Name,
		CapacityBytes: request.CapacityRange.GetRequiredBytes(),
		ContentSource: request.VolumeContentSource,
	}}
	if snapshot := request.VolumeContentSource.GetSnapshot(); snapshot != nil {
		return response, c.copy(snapshot.SnapshotId, request.Name)
	}
	return response, os.MkdirAll(filepath.Join(c.root, request.Name), 0o755)
}

func (c *directoryController) DeleteVolume(_ context.Context, request *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	return &csi.DeleteVolumeResponse{}, os.RemoveAll(filepath.Join(c.root, request.VolumeId))
}

func (c *directoryController) CreateSnapshot(_ context.Context, request *csi.CreateSnapshotRequest) (*csi.CreateSnapshotResponse, error) {
	snapshot := &csi.Snapshot{
		SnapshotId:     request.Name,
		SourceVolumeId: request.SourceVolumeId,
		CreationTime:   timestamppb.Now(),
		ReadyToUse:     true,
	}
	return &csi.CreateSnapshotResponse{Snapshot: snapshot}, c.copy(request.SourceVolumeId, request.Name)
}

func (c *directoryController) DeleteSnapshot(_ context.Context, request *csi.DeleteSnapshotRequest) (*csi.DeleteSnapshotResponse, error) {
	return &csi.DeleteSnapshotResponse{}, os.RemoveAll(filepath.Join(c.root, request.SnapshotId))
}

// copy makes a directory like another, unless it is there: calls are repeated. It gets its name once it is whole.
func (c *directoryController) copy(from, to string) error {
	c.copying.Lock()
	defer c.copying.Unlock()
	target, partial := filepath.Join(c.root, to), filepath.Join(c.root, "partial")
	if _, err := os.Stat(target); err == nil {
		return nil
	}
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	if _, err := run("cp", "--archive", filepath.Join(c.root, from), partial); err != nil {
		return err
	}
	return os.Rename(partial, target)
}
