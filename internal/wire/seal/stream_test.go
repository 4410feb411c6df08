package seal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/nekton-go/nekton/transport"
)

// talk is a conversation between two nodes: requests and answers in turn. It returns
// what the acceptor heard and what the dialler heard, and how it ended for both.
func talk(t *testing.T, dialler, acceptor Layer, questions, answers [][]byte) (heard, told [][]byte, dialErr, acceptErr error) {
	t.Helper()
	there, here := connected(t)
	done := make(chan error, 1)
	go func() {
		framing := acceptor.Stream(new(Buffers), here, transport.Limits{}, false)
		var err error
		for i := 0; i < len(answers) && err == nil; i++ {
			if heard, err = next(framing, heard); err == nil {
				err = framing.Write(answers[i])
			}
		}
		_ = here.Close()
		done <- err
	}()
	framing := dialler.Stream(new(Buffers), there, transport.Limits{}, true)
	for i := 0; i < len(questions) && dialErr == nil; i++ {
		if dialErr = framing.Write(questions[i]); dialErr == nil {
			told, dialErr = next(framing, told)
		}
	}
	_ = there.Close()
	acceptErr = <-done
	return heard, told, dialErr, acceptErr
}

// next adds the next message to what was heard.
func next(f Framing, heard [][]byte) ([][]byte, error) {
	message, err := f.Next()
	if err != nil {
		return heard, err
	}
	return append(heard, bytes.Clone(message)), nil
}

// pushPullV1 is a whole push-pull without nodes, with a state of n bytes.
func pushPullV1(n int) []byte {
	b := append([]byte{6, 0x82, 0xa5}, "Nodes\x00\xacUserStateLen\xd2"...)
	return append(binary.BigEndian.AppendUint32(b, uint32(n)), bytes.Repeat([]byte("tide"), n/4+1)[:n]...)
}

// lines are what is said in a conversation of a version: many messages in v2, one each
// way in v1.
func lines(version string) (questions, answers [][]byte) {
	if version == "v1" {
		return [][]byte{pushPullV1(10)}, [][]byte{pushPullV1(200000)}
	}
	return [][]byte{[]byte("open"), []byte("delta"), {}}, [][]byte{bytes.Repeat([]byte("d"), 200000), []byte("last"), []byte("bye")}
}

func TestAConversationIsHeardAsItWasSaid(t *testing.T) {
	for name, version := range versions() {
		k := func(p Policy) *Keyring { return ringOf(t, p, 1) }
		for _, c := range []struct {
			what     string
			from, to Config
		}{
			{"plain", Config{}, Config{}},
			{"not compressed", Config{NoCompression: true}, Config{NoCompression: true}},
			{"labelled", Config{Label: "pod"}, Config{Label: "pod"}},
			{"encrypted", Config{Keyring: k(Required)}, Config{Keyring: k(Required)}},
			{"labelled and encrypted", Config{Keyring: k(Required), Label: "pod"}, Config{Keyring: k(Required), Label: "pod"}},
			{"encrypted with a key that is not the primary one there", Config{Keyring: ringOf(t, Required, 1, 2)},
				Config{Keyring: ringOf(t, Required, 2, 1)}},
			{"in clear to whoever prefers encryption", Config{Keyring: k(Accepted)}, Config{Keyring: k(Preferred)}},
			{"encrypted to whoever accepts it", Config{Keyring: k(Preferred)}, Config{Keyring: k(Accepted)}},
		} {
			questions, answers := lines(name)
			heard, told, dialErr, acceptErr := talk(t, layerOf(t, version, c.from), layerOf(t, version, c.to), questions, answers)
			if dialErr != nil || acceptErr != nil {
				t.Errorf("%s, %s: %v, %v", name, c.what, dialErr, acceptErr)
				continue
			}
			for i := range questions {
				if !bytes.Equal(heard[i], questions[i]) || !bytes.Equal(told[i], answers[i]) {
					t.Errorf("%s, %s: line %d is heard as %.40q and %.40q", name, c.what, i, heard[i], told[i])
				}
			}
		}
	}
}

// A callsCounted counts the system calls of a stream.
type callsCounted struct {
	net.Conn
	reads, writes int
}

func (c *callsCounted) Read(b []byte) (int, error) {
	c.reads++
	return c.Conn.Read(b)
}

func (c *callsCounted) Write(b []byte) (int, error) {
	c.writes++
	return c.Conn.Write(b)
}

func TestAShortMessageOfV2IsWrittenAndReadByOneCall(t *testing.T) {
	for _, cfg := range []Config{{}, {Keyring: ringOf(t, Required, 1)}} {
		there, here := connected(t)
		ours, theirs := &callsCounted{Conn: there}, &callsCounted{Conn: here}
		dialler := layerOf(t, v2Of, cfg).Stream(new(Buffers), ours, transport.Limits{}, true)
		acceptor := layerOf(t, v2Of, cfg).Stream(new(Buffers), theirs, transport.Limits{}, false)
		for _, turn := range []struct{ from, to Framing }{{dialler, acceptor}, {acceptor, dialler}} {
			if err := turn.from.Write([]byte("hello")); err != nil {
				t.Fatal(err)
			}
			if got, err := turn.to.Next(); err != nil || string(got) != "hello" {
				t.Fatalf("heard %q, %v", got, err)
			}
		}
		for who, c := range map[string]*callsCounted{"dialler": ours, "acceptor": theirs} {
			if c.writes != 1 || c.reads != 1 {
				t.Errorf("keyring %t: the %s made %d writes and %d reads", cfg.Keyring != nil, who, c.writes, c.reads)
			}
		}
	}
}

// A lastWritten is a connection that remembers the memory that was written last.
type lastWritten struct {
	net.Conn
	at *byte
}

func (c *lastWritten) Write(b []byte) (int, error) {
	c.at = unsafe.SliceData(b)
	return len(b), nil
}

// Programs may have large states, which nodes that join get from each member that they meet.
func TestALongStateIsSentInClearWithoutACopy(t *testing.T) {
	state := make([]byte, 1<<20)
	for name, version := range versions() {
		there, _ := connected(t)
		conn := &lastWritten{Conn: there}
		framing := layerOf(t, version, Config{NoCompression: true}).Stream(new(Buffers), conn, transport.Limits{}, true)
		if err := framing.Write([]byte{6}, state); err != nil {
			t.Fatal(err)
		}
		if conn.at != unsafe.SliceData(state) {
			t.Errorf("%s sends a copy of the state", name)
		}
	}
}

func TestAStreamThatIsNotForUsIsRejectedAndInV2TheOtherSideIsTold(t *testing.T) {
	one, two := ringOf(t, Required, 1), ringOf(t, Required, 2)
	for _, c := range []struct {
		what     string
		from, to Config
		drop     Drop
		says     string // in v1, in clear; else the dialler cannot tell
	}{
		{"in clear where encryption is required", Config{}, Config{Keyring: one}, DropUnauthenticated, ""},
		{"another key", Config{Keyring: two}, Config{Keyring: one}, DropKey, ""},
		{"encrypted to a node without keys", Config{Keyring: ringOf(t, Preferred, 1)}, Config{NoCompression: true}, DropNoKeys,
			"encryption is not configured"},
		{"another label", Config{Label: "a"}, Config{Label: "b"}, DropLabel, ""},
		{"no label", Config{}, Config{Label: "b"}, DropLabel, ""},
		{"a label too many", Config{Label: "a"}, Config{}, DropLabel, ""},
		{"no label but a key", Config{Keyring: one}, Config{Keyring: one, Label: "b"}, DropLabel, ""},
	} {
		for name, version := range versions() {
			if name == "v2" && c.drop == DropLabel {
				continue // there are none
			}
			questions, answers := lines(name)
			heard, told, dialErr, acceptErr := talk(t, layerOf(t, version, c.from), layerOf(t, version, c.to), questions, answers)
			var rejected *RejectedError
			if !errors.As(acceptErr, &rejected) || rejected.Reason != c.drop || !rejected.ByUs || len(heard) != 0 {
				t.Errorf("%s, %s: the acceptor: %v", name, c.what, acceptErr)
			}
			if name == "v1" {
				if c.says == "" && (len(told) != 0 && c.from.Keyring != nil) {
					t.Errorf("v1, %s: the dialler hears %q", c.what, told)
				}
				if c.says != "" && (len(told) != 1 || told[0][0] != v1ErrorType || !strings.Contains(string(told[0]), c.says)) {
					t.Errorf("v1, %s: the dialler hears %q", c.what, told)
				}
				continue
			}
			var refused *RejectedError
			if !errors.As(dialErr, &refused) || refused.Reason != c.drop || refused.Peer != "10.0.0.2:1000" {
				t.Errorf("v2, %s: the dialler: %v", c.what, dialErr)
			} else if !strings.Contains(refused.Error(), c.drop.String()+": refused by") {
				t.Errorf("v2, %s: the refusal says %q", c.what, refused)
			}
		}
	}
}

// Tables of thousands of members come every few seconds, so they are read into, and written
// from, the memory of those before.
func TestAStreamWorksInTheBuffersOfTheOneBefore(t *testing.T) {
	table := pushPullV1(200000)
	for what, cfg := range map[string]Config{
		"compressed": {}, "in clear": {NoCompression: true}, "encrypted": {Keyring: ringOf(t, Required, 1)},
	} {
		l := layerOf(t, V1, cfg)
		sent := &recording{}
		if err := l.Stream(new(Buffers), sent, transport.Limits{}, true).Write(table); err != nil {
			t.Fatal(err)
		}
		var b Buffers
		var read []byte
		var packet *byte
		for round := range 2 {
			conn := playing(sent.out.Bytes())
			s := layerOf(t, V1, cfg).Stream(&b, conn, transport.Limits{}, false) // which has not seen it
			got, err := s.Next()
			if err != nil || !bytes.Equal(got, table) {
				t.Fatalf("%s: %d bytes, %v", what, len(got), err)
			}
			if err := s.Write(table); err != nil || conn.out.Len() != sent.out.Len() {
				t.Fatalf("%s: %d bytes are sent, %v, want %d", what, conn.out.Len(), err, sent.out.Len())
			}
			if round > 0 && (&got[0] != &read[0] || unsafe.SliceData(b.packet) != packet) {
				t.Errorf("%s: a second table is in other memory than the first", what)
			}
			read, packet = got, unsafe.SliceData(b.packet)
		}
	}
}

// A dialler that encrypts must not accept an answer in clear.
func TestAnEncryptedQuestionIsNotAnsweredInClear(t *testing.T) {
	there, here := connected(t)
	l := layerOf(t, v2Of, Config{Keyring: ringOf(t, Preferred, 1)})
	ours := l.Stream(new(Buffers), there, transport.Limits{}, true)
	if err := ours.Write([]byte("open")); err != nil {
		t.Fatal(err)
	}
	if err := layerOf(t, v2Of, Config{}).Stream(new(Buffers), here, transport.Limits{}, false).Write([]byte("digest")); err != nil {
		t.Fatal(err)
	}
	var rejected *RejectedError
	if got, err := ours.Next(); !errors.As(err, &rejected) || rejected.Reason != DropUnauthenticated {
		t.Errorf("it hears %q, %v", got, err)
	}
}

func TestFramesCannotBeMovedRepeatedOrTurnedRound(t *testing.T) {
	cfg := Config{Keyring: ringOf(t, Required, 1)}
	l := layerOf(t, v2Of, cfg)
	// One conversation, and another one with the same words.
	said, answered := conversation(t, l)
	said2, answered2 := conversation(t, l)
	accept := func(frames ...[]byte) (int, error) {
		return follow(layerOf(t, v2Of, cfg), false, nil, frames)
	}
	for _, c := range []struct {
		what   string
		frames [][]byte
		good   int
	}{
		{"in order", [][]byte{said[0]}, 1},
		{"the second frame first", [][]byte{said[1]}, 0},
		{"a frame twice", [][]byte{said[0], said[0]}, 1},
		{"a frame left out", [][]byte{said[0], said[2]}, 1},
		{"an answer turned round", [][]byte{answered[0]}, 0},
		{"a frame of another conversation", [][]byte{said[0], said2[1]}, 1},
		{"an answer of another conversation", [][]byte{said[0], answered2[0]}, 1},
	} {
		if good, err := accept(c.frames...); good != c.good || err == nil {
			t.Errorf("%s: %d frames were taken, %v", c.what, good, err)
		}
	}
}

// A wire is one end of a connection in memory that never waits.
type wire struct {
	net.Conn
	in, out *bytes.Buffer
}

func (w *wire) Read(b []byte) (int, error)  { return w.in.Read(b) }
func (w *wire) Write(b []byte) (int, error) { return w.out.Write(b) }

// conversation returns the frames of both sides of three questions and answers.
func conversation(t *testing.T, l Layer) (said, answered [][]byte) {
	t.Helper()
	toAcceptor, toDialler := new(bytes.Buffer), new(bytes.Buffer)
	ours := l.Stream(new(Buffers), &wire{in: toDialler, out: toAcceptor}, transport.Limits{}, true)
	theirs := l.Stream(new(Buffers), &wire{in: toAcceptor, out: toDialler}, transport.Limits{}, false)
	for i := range 3 {
		if err := ours.Write([]byte("question")); err != nil {
			t.Fatal(err)
		}
		frame := bytes.Clone(toAcceptor.Bytes())
		said = append(said, frame)
		if got, err := theirs.Next(); err != nil || string(got) != "question" {
			t.Fatalf("question %d: %q, %v", i, got, err)
		}
		if err := theirs.Write([]byte("answer")); err != nil {
			t.Fatal(err)
		}
		answered = append(answered, bytes.Clone(toDialler.Bytes()))
		if got, err := ours.Next(); err != nil || string(got) != "answer" {
			t.Fatalf("answer %d: %q, %v", i, got, err)
		}
	}
	return said, answered
}

// follow lets one side read frames, and returns how many it took before the error.
func follow(l Layer, dialled bool, first []byte, frames [][]byte) (int, error) {
	s := l.Stream(new(Buffers), playing(bytes.Join(frames, nil)), transport.Limits{}, dialled)
	if first != nil {
		if err := s.Write(first); err != nil {
			return 0, err
		}
	}
	for n := 0; ; n++ {
		if _, err := s.Next(); err != nil {
			return n, err
		}
	}
}

func TestAStreamIsBoundedWhateverItAnnounces(t *testing.T) {
	limits := transport.Limits{Stream: 1 << 20}
	k := ringOf(t, Required, 1)
	size := func(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
	for _, c := range []struct {
		what    string
		version func(Config) (Layer, error)
		cfg     Config
		in      []byte
	}{
		{"an encrypted message of v1", V1, Config{Keyring: k}, append([]byte{v1Encrypt}, size(1<<20+1)...)},
		{"an encrypted message of v1 that is not there", V1, Config{Keyring: k}, append([]byte{v1Encrypt}, size(1<<20)...)},
		{"an encrypted message of v1 of four bytes", V1, Config{Keyring: k}, append([]byte{v1Encrypt}, append(size(4), 1, 2, 3, 4)...)},
		{"an encrypted message of v1 of nothing", V1, Config{Keyring: k}, append([]byte{v1Encrypt}, size(0)...)},
		{"a state of v1 that is not there", V1, Config{}, pushPullV1(1 << 20)[:100]},
		{"a state of v1 above the limit", V1, Config{}, pushPullV1(1<<20 + 1)},
		{"a state of v1 that nobody has", V1, Config{},
			append(append([]byte{6, 0x81, 0xac}, "UserStateLen\xcf\xff\xff\xff\xff\xff\xff\xff\xff"...), make([]byte, 3<<20)...)},
		{"nodes of v1 without end", V1, Config{}, append(append([]byte{6, 0x81, 0xa5}, "Nodes\xce\xff\xff\xff\xff"...), make([]byte, 3<<20)...)},
		{"nesting of v1 without end", V1, Config{}, append([]byte{0}, bytes.Repeat([]byte{0x91}, 3<<20)...)},
		{"a bomb of v1", V1, Config{}, compressed(make([]byte, 1<<20+1))},
		{"a label of v1 that is cut", V1, Config{}, []byte{v1Label}},
		{"a label of v1 without a length", V1, Config{}, []byte{v1Label, 0, 1}},
		{"an encrypted frame", v2Of, Config{Keyring: k}, append([]byte{v2Sealed}, size(1<<20+nonceLen+tagLen+1)...)},
		{"an encrypted frame that is not there", v2Of, Config{Keyring: k}, append([]byte{v2Sealed}, size(1<<20)...)},
		{"an encrypted frame of four bytes", v2Of, Config{Keyring: k}, append([]byte{v2Sealed}, append(size(4), 1, 2, 3, 4)...)},
		{"another protocol", v2Of, Config{}, []byte("GET / HTTP/1.1\r\n")},
		{"a refusal out of turn", v2Of, Config{}, []byte{v2Sealed, 0, 0, 0, 1, 7}},
	} {
		conn := playing(c.in)
		message, err := layerOf(t, c.version, c.cfg).Stream(new(Buffers), conn, limits, false).Next()
		if err == nil || errors.Is(err, io.EOF) || strings.Contains(c.what, "above the limit") && !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: %.40x, %v", c.what, message, err)
		}
	}
}

func TestNothingFollowsTheMessageOfAStreamOfV1(t *testing.T) {
	s := layerOf(t, V1, Config{}).Stream(new(Buffers), playing(append(pushPullV1(3), pushPullV1(3)...)), transport.Limits{}, false)
	if got, err := s.Next(); err != nil || !bytes.Equal(got, pushPullV1(3)) {
		t.Errorf("%x, %v", got, err)
	}
	if _, err := s.Next(); err != io.EOF {
		t.Errorf("a second message: %v", err)
	}
}

func TestStreamsOfBothVersionsAreToldApartByTheirFirstByte(t *testing.T) {
	k := ringOf(t, Required, 1)
	for name, version := range versions() {
		for _, cfg := range []Config{{}, {NoCompression: true}, {Label: "pod"}, {Keyring: k}, {Keyring: k, Label: "pod"}} {
			there, here := connected(t)
			message := pushPullV1(10)
			l := layerOf(t, version, cfg)
			if err := l.Stream(new(Buffers), there, transport.Limits{}, true).Write(message); err != nil {
				t.Fatal(err)
			}
			version, whole, err := Sniff(here)
			if err != nil || version != name {
				t.Errorf("a stream of %s is taken for %q, %v", name, version, err)
				continue
			}
			if got, err := l.Stream(new(Buffers), whole, transport.Limits{}, false).Next(); err != nil || !bytes.Equal(got, message) {
				t.Errorf("%s: %x, %v", name, got, err)
			}
		}
	}
	there, here := connected(t)
	_ = there.Close()
	if _, _, err := Sniff(here); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("of an empty stream: %v", err)
	}
	_, here = connected(t)
	_ = here.SetDeadline(time.Now())
	if _, _, err := Sniff(here); err == nil {
		t.Error("a stream on which nothing comes is of some version")
	}
}
