package nekton

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// An Event is something that happened in the cluster.
type Event struct {
	Kind   EventKind
	Member Member    // as it is after the event; this node for MajorityGained and MajorityLost
	Time   time.Time // when this node learned of it
	Was    Member    `json:"-"` // what the loop was told of the member before, if this is Updated: it shows what has changed
}

// String returns "web-2 joined", or "web-2 gone: failed" with the state of a member that is not Alive. Of one that is updated,
// it names what is new: "web-2 updated: alive", with its state, its address or the keys of values. A name with spaces is quoted.
func (e Event) String() string {
	text := fmt.Sprintf("%s %v", logs.Word(e.Member.Name), e.Kind)
	if e.Member.State != Alive {
		return fmt.Sprintf("%s: %v", text, e.Member.State)
	}
	if news := e.news(); len(news) > 0 {
		return logs.Cut(fmt.Sprintf("%s: %s", text, strings.Join(news, ", ")), maxNews)
	}
	return text
}

// maxNews is how long the text of an event may be. Bytes.
const maxNews = 1 << 10

// news lists what is new about a member that is updated.
func (e Event) news() (list []string) {
	if e.Kind != Updated || e.Was.Name == "" {
		return nil
	}
	if e.Was.State != e.Member.State {
		list = append(list, e.Member.State.String())
	}
	if e.Was.Addr != e.Member.Addr {
		list = append(list, fmt.Sprint("at ", e.Member.Addr))
	}
	if e.Was.Release != e.Member.Release {
		list = append(list, "runs "+e.Member.Release)
	}
	var keys []string
	for key := range e.Member.values.Changed(e.Was.values) {
		if key == checkKey {
			list = append(list, describeCheck(e.Was, e.Member))
			continue
		}
		word := logs.Word(string(key))
		if _, has := e.Member.values.Get(key); !has {
			word = "no " + word
		}
		keys = append(keys, word)
	}
	slices.Sort(keys)
	return append(list, keys...)
}

// An EventKind says what happened.
type EventKind int

const (
	Joined         EventKind = iota + 1 // a member is there, and its values, unless these do not get through for five seconds
	Updated                             // it has other values, another address or release, became Suspect, or is Alive again
	Gone                                // it failed or left; Member.State says which
	MajorityGained                      // this node is in the majority now
	MajorityLost                        // this node is not in the majority any more
)

// String returns the name of the kind in lower case.
func (k EventKind) String() string {
	return name(int(k), "joined", "updated", "gone", "gained the majority", "lost the majority")
}

// describeCheck describes a change in the result of a member's Check.
func describeCheck(was, is Member) string {
	if text := is.Problem(); text != "" {
		return "not well: " + logs.Sentence(text)
	}
	if was.Problem() == notChecked {
		return "first check passed"
	}
	return "well again"
}
