package main

import (
	"fmt"
	"time"

	"github.com/nekton-go/nekton/internal/test/heartbeat"
)

// A managerRecord is like the record of openstorage's cluster manager. Without disks, gob encodes it in about 1,200 bytes. Most of those
// describe its types, also the types of the fields that stay empty.
type managerRecord struct {
	Heartbeat                      heartbeat.Record
	ID, Hostname, SchedulerName    string
	ManagementAddress, DataAddress string
	Started                        time.Time
	Generation, TotalMemory        uint64
	Status, Cores, HardwareType    int
	Labels                         map[string]string
	Pools                          []pool
	Devices                        map[string]device
}

type pool struct {
	Number, ServiceClass, Medium, RaidLevel int
	TotalSize, UsedSize                     uint64
	LastOperation                           *operation
}

type operation struct {
	Kind, Status int
	Message      string
	Parameters   map[string]string
}

type device struct {
	Path, SerialNumber, RotationSpeed string
	IsOnline, IsCache, HasMetadata    bool
	SequentialRead, SequentialWrite   float64
	LastScan                          time.Time
}

func newManagerRecord(node, beat, disks int) managerRecord {
	started := heartbeat.New(node, 0, 0).Time
	return managerRecord{
		Heartbeat: heartbeat.New(node, beat, disks), ID: randomName(name(node)), Hostname: name(node),
		ManagementAddress: fmt.Sprint("10.0.0.", node), DataAddress: fmt.Sprint("10.0.1.", node),
		Started: started, Generation: uint64(started.UnixNano()), TotalMemory: 128 << 30, Status: 2, Cores: 16,
		Labels: map[string]string{"topology.example.com/zone": fmt.Sprint("zone-", node%3), "role": "storage"},
	}
}
