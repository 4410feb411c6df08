package seal

import (
	"testing"

	"github.com/nekton-go/nekton/transport"
)

// A connection that began unencrypted has no tag that its first encrypted frame could be bound to.
func TestTheFirstEncryptedFrameIsAcceptedOnceEvenAfterPlaintext(t *testing.T) {
	keys, sent := ringOf(t, Accepted, 1), playing(nil)
	dialer := V2(keys).Stream(new(Buffers), sent, transport.Limits{}, true)
	if err := dialer.Write([]byte("plain")); err != nil || IsOutdated(dialer) {
		t.Fatalf("outdated: %v, %v", IsOutdated(dialer), err)
	}
	if err := keys.Replace(Preferred, keys.Keys()...); err != nil || !IsOutdated(dialer) {
		t.Fatalf("outdated: %v, %v", IsOutdated(dialer), err)
	}
	if err := dialer.Write([]byte("secret")); err != nil {
		t.Fatal(err)
	}
	acceptor := V2(ringOf(t, Accepted, 1))
	for _, isReplay := range []bool{false, true} {
		f := acceptor.Stream(new(Buffers), playing(sent.out.Bytes()), transport.Limits{}, false)
		_, _ = f.Next()
		if _, err := f.Next(); (err != nil) != isReplay {
			t.Errorf("replay: %v, error: %v", isReplay, err)
		}
	}
}
