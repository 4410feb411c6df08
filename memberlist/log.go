package memberlist

import (
	"context"
	"log"
	"log/slog"
	"net"
	"strings"

	"github.com/nekton-go/nekton/internal/logs"
)

// lines is a slog.Handler that writes memberlist's log format, which applications parse:
//
//	[WARN] memberlist: message addr=10.0.0.1:7946
type lines struct {
	to    *log.Logger
	attrs string
}

func (l lines) Enabled(context.Context, slog.Level) bool { return true }

func (l lines) Handle(_ context.Context, r slog.Record) error {
	level := r.Level.String()
	if r.Level == slog.LevelError {
		level = "ERR"
	}
	text := "[" + level + "] memberlist: " + strings.TrimPrefix(r.Message, "nekton: ") + l.attrs
	r.Attrs(func(a slog.Attr) bool { text += attr(a); return true })
	return l.to.Output(0, text)
}

func attr(a slog.Attr) string {
	return " " + a.Key + "=" + logs.Word(a.Value.String()) // the value may come from the network
}

func (l lines) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		l.attrs += attr(a)
	}
	return l
}

func (l lines) WithGroup(string) slog.Handler { return l }

// LogConn formats the remote address of conn like [LogAddress]. conn may be nil.
func LogConn(conn net.Conn) string {
	if conn == nil {
		return LogAddress(nil)
	}
	return LogAddress(conn.RemoteAddr())
}

// LogAddress formats addr for a log line as "from=host:port", or "from=unknown" if addr is nil.
func LogAddress(addr net.Addr) string {
	if addr == nil {
		return "from=unknown"
	}
	return "from=" + addr.String()
}
