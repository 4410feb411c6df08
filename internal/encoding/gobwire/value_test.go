package gobwire

import (
	"encoding/gob"
	"testing"
)

type (
	plainRing struct{ Next *plainRing }
	namedRing struct{ Next *namedRing }
)

func (*namedRing) GobEncode() ([]byte, error) { return []byte("ring"), nil }
func (*namedRing) GobDecode([]byte) error     { return nil }

func TestACycleIsAnErrorUnlessAnEncoderBreaksIt(t *testing.T) {
	gob.Register(new(plainRing))
	gob.Register(new(namedRing))
	plain, named := new(plainRing), new(namedRing)
	plain.Next, named.Next = plain, named
	if _, err := EncodeValue(plain); err == nil {
		t.Error("a cycle was encoded")
	}
	if _, err := EncodeValue(named); err != nil {
		t.Error(err)
	}
}
