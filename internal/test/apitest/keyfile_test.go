package apitest

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/nekton-go/nekton"
)

// inUTF16 is what some editors and shells of Windows write.
func inUTF16(text string, mark string) []byte {
	b := []byte(mark)
	for _, unit := range utf16.Encode([]rune(text)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return b
}

func TestKeyFilesMeanWhatTheySay(t *testing.T) {
	key, other := bytes.Repeat([]byte{0xfb, 0xef, 0xff, 7}, 8), bytes.Repeat([]byte{9, 8, 7, 6}, 4)
	text, second := base64.StdEncoding.EncodeToString(key), base64.StdEncoding.EncodeToString(other)
	for what, file := range map[string]string{
		"a line each":                text + "\n" + second + "\n",
		"no line feed at the end":    text + "\n" + second,
		"lines of Windows":           text + "\r\n" + second + "\r\n",
		"spaces, tabs, empty lines":  "\n \t" + text + " \n\n\t" + second + "\t\n\n",
		"comments":                   "# old\n" + text + "\n  # new\n" + second + " # of May\n",
		"CR after a key's comment":   text + " # old\r" + second + " # new\r",
		"CR around comments":         text + "\r# " + text + "\r\r" + second + "\r\n",
		"a byte-order mark":          "\ufeff" + text + "\n" + second + "\n",
		"a mark before a comment":    "\ufeff# keys\n" + text + "\n" + second + "\n",
		"two files, each with marks": "\ufeff" + text + "\n\ufeff" + second + "\n",
		"UTF-16 with a mark":         string(inUTF16("# clé\r\n"+text+"\r\n"+second+"\r\n", "\xff\xfe")),
		"a comment in Latin-1":       "\ufeff# cl\xe9\n" + text + "\n" + second + " # \xe9",
		"without padding":            strings.TrimRight(text, "=") + "\n" + strings.TrimRight(second, "=") + "\n",
		"the URL-safe alphabet":      base64.URLEncoding.EncodeToString(key) + "\n" + base64.RawURLEncoding.EncodeToString(other) + "\n",
	} {
		keys, err := nekton.ParseKeys([]byte(file))
		if err != nil || len(keys) != 2 || !bytes.Equal(keys[0], key) || !bytes.Equal(keys[1], other) {
			t.Errorf("%s: %x, %v", what, keys, err)
		}
	}
	for _, none := range []string{"none", "None", "NONE"} {
		keys, err := nekton.ParseKeys([]byte(none + "\n" + text))
		if err != nil || len(keys) != 2 || len(keys[0]) != 0 || !bytes.Equal(keys[1], key) {
			t.Errorf("%s: %x, %v", none, keys, err)
		}
	}
	if keys, err := nekton.ParseKeys([]byte("# not yet\nnone\n")); err != nil || keys == nil || len(keys) != 0 {
		t.Errorf("none alone: %x, %v", keys, err)
	}
	digits := "00112233445566778899aabbccddeeff" // base64 of 24 bytes, as it always was
	if keys, err := nekton.ParseKeys([]byte(digits)); err != nil || len(keys[0]) != 24 {
		t.Errorf("32 hex digits: %x, %v", keys, err)
	}
}

func TestTheErrorOfAKeyFileNamesTheCause(t *testing.T) {
	key := bytes.Repeat([]byte{0xfb, 0xef, 0xff, 7}, 8)
	text := base64.StdEncoding.EncodeToString(key)
	for _, c := range []struct{ what, file, want string }{
		{"nothing", "", "no keys found"},
		{"comments only", "# " + text + "\n", "no keys found"},
		{"carriage returns alone", text + "\r" + text + "\r", "line 1 contains carriage returns"},
		{"the same after a comment", "# keys\r" + text + "\r", "line 1 contains carriage returns"},
		{"64 hex digits", hex.EncodeToString(key), "line 1 is written in hex"},
		{"hex with colons", strings.Repeat("ab:", 31) + "ab", "line 1 is written in hex"},
		{"UTF-16 without a mark", string(inUTF16("# x\r\n"+text+"\r\n", "")), "save the file as UTF-8"},
		{"PEM", "-----BEGIN PRIVATE KEY-----\n" + text + "\n-----END PRIVATE KEY-----\n", "line 1 is a PEM header"},
		{"the bytes of a key", string(key), "line 1 is binary data"},
		{"a part of a key", "\n" + text[:40], "line 2 has a key of 30 bytes"},
		{"one character too few", text[:41], "line 1 is not base64; the key may be truncated"},
		{"quotes", `"` + text + `"`, "line 1 is not base64 at character 1;"},
		{"a name before it", "key: " + text, "line 1 is not base64 at character 4;"},
		{"two on a line", text + " " + text, "line 1 is not base64 at character 45;"},
		{"a password", text + "\ncorrect horse battery staple", "line 2 is not base64 at character 8;"},
	} {
		keys, err := nekton.ParseKeys([]byte(c.file))
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), text[:10]) {
			t.Errorf("%s: %d keys, %v; want %q", c.what, len(keys), err, c.want)
		}
	}
}

// parseFormat1 reads key files as their first format defines them. What it accepts has to keep its meaning.
func parseFormat1(file []byte) (keys [][]byte, ok bool) {
	for line := range strings.SplitSeq(string(file), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		var key []byte
		if line != "none" {
			var err error
			if key, err = base64.StdEncoding.DecodeString(line); err != nil || len(key) != 16 && len(key) != 24 && len(key) != 32 {
				return nil, false
			}
		}
		keys = append(keys, key)
	}
	return keys, slices.ContainsFunc(keys, func(key []byte) bool { return len(key) > 0 }) // or no node took them
}

// FuzzParseKeys: keys have a valid length, or are empty. No error shows a line. Old files mean what they did.
func FuzzParseKeys(f *testing.F) {
	text := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{0xfb, 0xef, 0xff, 7}, 8))
	for _, file := range []string{text + "\nnone\n", "\ufeff" + text + "\r\n# x", text[:20] + "\r" + text[20:],
		strings.Repeat("aB", 16), text[:43] + " # x"} {
		f.Add([]byte(file))
		f.Add(inUTF16(file, "\xff\xfe"))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		keys, err := nekton.ParseKeys(file)
		if err != nil {
			for line := range strings.SplitSeq(string(file), "\n") {
				if len(line) > 16 && strings.Contains(err.Error(), line) {
					t.Fatalf("the error shows a line: %v", err)
				}
			}
		}
		for _, key := range keys {
			if len(key) != 0 && len(key) != 16 && len(key) != 24 && len(key) != 32 {
				t.Fatalf("a key has %d bytes", len(key))
			}
		}
		old, ok := parseFormat1(file)
		if !ok {
			return
		}
		same := err == nil && len(keys) == len(old)
		for i := 0; same && i < len(old); i++ {
			same = bytes.Equal(keys[i], old[i])
		}
		if !same {
			t.Fatalf("it was %x, and is %x, %v", old, keys, err)
		}
	})
}
