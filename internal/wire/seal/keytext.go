package seal

import "strings"

// HexDigits are the characters of a key written in hex, including prefixes and separators.
const HexDigits = "0123456789abcdefABCDEFx: "

// IsNotBase64 reports whether a character does not occur in base64.
func IsNotBase64(r rune) bool {
	return !(r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || strings.ContainsRune("+/-_=", r))
}
