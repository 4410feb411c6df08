package lease

import "time"

// warnOfLead logs a warning if the highest token is more than MaxTerm ahead of this voter's clock. A smaller lead is harmless, because the
// clock catches up during the quiet period. With a larger one, only the voters' memory keeps the next token from being lower.
func (l *Leases) warnOfLead(now moment, token int64) {
	lead := token - now.wall.Milliseconds()
	if lead <= MaxTerm.Milliseconds() {
		return
	}
	isDue := l.pace.Due("lead")
	if isDue {
		l.node.Logger().Warn("nekton: fencing tokens are ahead of this voter's clock, and would fall if all voters restarted; "+
			"check the clocks of all voters", "token", token, "ahead", (time.Duration(lead) * time.Millisecond).Round(time.Second))
	}
}
