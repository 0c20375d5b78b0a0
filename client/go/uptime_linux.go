package kvd

import (
	"time"

	"golang.org/x/sys/unix"
)

// uptime reads a clock that also runs while the machine is suspended, which Go's does not.
func uptime() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		panic("kvd: read CLOCK_BOOTTIME: " + err.Error()) // Every kernel that Go runs on has it.
	}
	return time.Duration(now.Nano())
}
