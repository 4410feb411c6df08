package transport

import (
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
)

func TestWinsockErrorsAreRecognized(t *testing.T) {
	for number, is := range map[syscall.Errno]func(error) bool{
		10024: IsExhausted, 10055: IsExhausted, 10053: IsHangUp, 10054: IsHangUp, 10061: IsRefused,
	} {
		t.Run(fmt.Sprint("number=", number), func(t *testing.T) {
			if err := (&net.OpError{Op: "dial", Err: os.NewSyscallError("connectex", number)}); !is(err) {
				t.Errorf("not recognized: %v", err)
			}
		})
	}
}
