package engine

import (
	"bytes"
	"errors"
	"io"
	"net"

	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
)

// serveForSibling passes an inbound connection on memberlist's wire protocol to the engine for that protocol, which may have to start.
//
// That engine starts with the address that the node has learned, and any service may send a first byte like memberlist's. So a node that
// learns its address first makes sure that a peer has sent a request.
func (e *Engine) serveForSibling(s *transport.Stream, conn net.Conn) error {
	mayStart := true
	if e.learnsAddrForSibling() {
		var read bytes.Buffer
		isRequest, err := e.screenForSibling(s, readerConn{conn, io.TeeReader(conn, &read)})
		if err != nil {
			return err
		}
		conn = readerConn{conn, io.MultiReader(&read, conn)}
		mayStart = isRequest
		if isRequest {
			e.learnAddrForSibling(s, false)
		}
	}

	other := e.cfg.Other(mayStart)
	if other != nil {
		return other.serveFrames(s, conn)
	}
	if e.cfg.Layer.Private() { // the owner serves memberlist's wire protocol only for peers without keys
		e.reject(seal.DropUnauthenticated.String(), s.Peer())
		return nil
	}
	return e.serveFrames(s, conn)
}

// screenForSibling reads the first frame of a connection, and reports whether it is a peer's request. It refuses a frame that the engine
// for memberlist's wire protocol would refuse.
func (e *Engine) screenForSibling(s *transport.Stream, conn net.Conn) (isRequest bool, err error) {
	out := e.takeOutput()
	defer e.releaseOutput(out)
	sibling := e.cfg.OtherConfig
	framing := sibling.Layer.Stream(&out.buffers, conn, s.Limits(), false)
	b, err := framing.Next()
	if err != nil {
		return false, err
	}

	var f swim.Frame
	err = sibling.Wire.ParseFrame(b, &f)
	if err != nil {
		e.reject(err.Error(), s.Peer())
	} else {
		err = sibling.screenRows(&f, false)
	}
	if err != nil {
		refusal := swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}
		return false, errors.Join(err, framing.Write(sibling.Wire.AppendFrame(nil, &refusal)))
	}
	return isPeerRequest(&f), nil
}

// isPeerRequest reports whether a frame of memberlist's wire protocol is a push-pull or a probe. All of its fields are optional, so two
// stray bytes can parse as an empty one.
func isPeerRequest(f *swim.Frame) bool {
	switch f.Kind {
	case swim.FrameOpen:
		return len(f.Rows) > 0 || f.Bare
	case swim.FramePing:
		return f.Name != ""
	}
	return false
}

// A readerConn is a connection that is read through another reader.
type readerConn struct {
	net.Conn
	reader io.Reader
}

func (c readerConn) Read(b []byte) (int, error) { return c.reader.Read(b) }
