package seal

// IsOutdated reports whether a dialed connection encrypts although a new one would not, or the reverse. That happens while encryption
// is being enabled or disabled. Such a connection should not be reused, because the peer may be about to reject it.
func IsOutdated(f Framing) bool {
	s, ok := f.(*v2Stream)
	return ok && s.sealed != s.layer.keyring.load().encrypts()
}
