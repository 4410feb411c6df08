package transport

import (
	"net"
	"time"
)

// Stay waits until the other side or the node ends the stream, however long that takes. It is for streams on which nothing is
// sent. The systems at both ends ask each other now and then, so that no router forgets the stream, and a host that is gone
// is noticed.
func (s *Stream) Stay() {
	if tcp, ok := s.conn.Conn.(interface {
		SetKeepAliveConfig(net.KeepAliveConfig) error
	}); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: 15 * time.Second, Count: 4})
	}
	_ = s.conn.Conn.SetDeadline(time.Time{})
	_, _ = s.conn.Conn.Read(make([]byte, 1)) // not by s.conn, since a stream that waits there may have to make room
}
