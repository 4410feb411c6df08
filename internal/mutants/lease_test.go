package mutants

// Bugs in leader election.
var leaseMutants = []mutant{
	{"a voter grants a lease to two", "lease.TestOneHolderThroughRandomFaults", "lease/lender.go",
		"	case isTaken:", "	case isTaken && now.steady < 0:"},
	{"a voter that has just started grants", "lease.TestExhaustivelyOneHolder", "lease/lender.go",
		"readyAt: now.steady + MaxTerm", "readyAt: now.steady"},
	{"there is no quiet period", "lease.TestVotersThatHaveForgottenALeaseLendNothing", "lease/lender.go",
		"	case quiet > 0 &&", "	case quiet > MaxTerm &&"},
	{"a voter notices a voter change only when it is asked, as in c6911a8", "lease.TestExhaustivelyOneHolder", "lease/lender.go",
		"}\n\n// quietFor returns what is left of the quiet period.\n" +
			"func (l *lender) quietFor(now moment, voters nekton.VoterList) time.Duration {\n",
		"seen []string\n}\nfunc (l *lender) quietFor(now moment, voters nekton.VoterList) time.Duration {\n" +
			"if !slices.Equal(l.seen, voters.Names) { l.seen, l.readyAt = voters.Names, now.steady+MaxTerm }\nvoters.StableFor = MaxTerm\n"},
	{"the second round ignores the quiet period", "lease.TestLender", "lease/lender.go",
		"!l.current(now, key).hasToken:", "l.current(now, key).to == \"\":"},
	{"a lease needs half of the voters", "lease.TestOneHolderThroughRandomFaults", "lease/candidate.go",
		"granted > len(asked)/2", "granted >= len(asked)/2"},
	{"a holder uses the whole TTL", "lease.TestAHolderThatWakesTooLateHasLostTheLease", "lease/candidate.go",
		"return c.ttl - c.ttl/10", "return c.ttl"},
	{"a voter forgets the fencing token", "lease.TestExhaustivelyOneHolder", "lease/lender.go",
		"max(l.token, now.wall.Milliseconds())", "now.wall.Milliseconds()"},
	{"tokens run ahead of the clock", "lease.TestTokensDoNotRunAheadOfTheClock", "lease/candidate.go", "	time.Sleep(tokenPause)\n", ""},
	{"an expired lease is renewed", "lease.TestAHolderThatWakesTooLateHasLostTheLease", "lease/holder.go",
		"	case c.expired(): //", "	case c.expired() && r.voter == \"\": //"},
	{"a holder trusts the monotonic clock alone", "lease.TestAHolderGivesUpWhenOneClockSaysSo", "lease/clock.go",
		"return max(m.steady-began.steady, m.wall-began.wall)", "return m.steady - began.steady"},
	{"a voter grants to a candidate with another voter list", "lease.TestLender", "lease/lender.go",
		"	case !slices.Equal(r.Voters, voters.Names):", "	case len(r.Voters) > len(voters.Names)+1:"},
	{"a holder without quorum renews", "lease.TestAHolderThatNobodyCanReachStepsDown", "lease/holder.go",
		"	case c.node.InMajority():", "	default:"},
	{"a holder never withdraws its announcement", "lease.TestAHintEndsSoonAfterTheLease", "lease/announce.go",
		"		withdraw(lost)\n", "		_ = withdraw\n"},
	{"a suspect is named as the holder", "lease.TestAHintEndsSoonAfterTheLease", "leasehint.go",
		"m.State == Alive && hasHints", "living(m) && hasHints"},
	{"Campaign retries on the ErrLost of another lease", "lease.TestCampaignStandsAgainOnlyAfterALoss", "lease/lease.go",
		"ttl, f); !isLost {", "ttl, f); !isLost && !errors.Is(err, ErrLost) {"},
}
