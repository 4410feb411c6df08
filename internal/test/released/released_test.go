package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// module writes a workspace with one package, p.
func module(t *testing.T, files map[string]string) string {
	t.Helper()
	testkit.SkipIfShort(t)
	t.Setenv("GOWORK", "")
	dir := t.TempDir()
	files["go.mod"] = "module example.org/p\n\ngo 1.23\n"
	files["go.work"] = "go 1.23\n\nuse .\n"
	for name, text := range files {
		if strings.HasSuffix(name, ".go") {
			text = "package p\n" + text
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestOnlyTheFirstUnexportedFieldIsABreak(t *testing.T) {
	release := module(t, map[string]string{"p.go": `
		type Open struct{ A int }
		type Grown struct{ A int }
		type Opaque struct{ a int }
		type Alias = hidden
		type hidden struct{ A int }`})
	today := module(t, map[string]string{"p.go": `
		type Open struct{ A, b int }
		type Grown struct{ A, B int }
		type Opaque struct{ a, b int }
		type Alias = hidden
		type hidden struct{ A, c int }
		type New struct{ a int }`})
	want := "example.org/p.Alias had only exported fields, and now has the field c\n" +
		"example.org/p.Open had only exported fields, and now has the field b"
	if err := checkTypes(release, today); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestAMethodThatIsCalledImplicitlyIsABreak(t *testing.T) {
	release := module(t, map[string]string{"p.go": `
		type Kept int
		func (Kept) String() string { return "" }
		type Moved int
		func (*Moved) Error() string { return "" }
		type Number int
		type Outer struct{}`})
	today := module(t, map[string]string{"p.go": `
		type Kept int
		func (Kept) String() string { return "" }
		func (Kept) Strings() {}
		type Moved int
		func (Moved) Error() string { return "" }
		type Number int
		func (*Number) UnmarshalText([]byte) error { return nil }
		type Outer struct{ New }
		type New int
		func (New) MarshalJSON() ([]byte, error) { return nil, nil }`})
	const reason = ", which encoders, fmt or slog call by themselves"
	want := "example.org/p.Moved has gained the method Error" + reason + "\n" +
		"example.org/p.Number has gained the method UnmarshalText" + reason + "\n" +
		"example.org/p.Outer has gained the method MarshalJSON" + reason
	if err := checkTypes(release, today); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

// Today's package has other private names than the release, and one function with another result.
func TestTheBlackBoxTestsOfAReleaseRunOnTodaysCode(t *testing.T) {
	release := module(t, map[string]string{
		"p.go": `
			const limit = 3
			func secret() int { return 1 }
			func Kept() int { return limit }
			func Changed() int { return limit }`,
		"p_test.go": `
			import "os"
			import "testing"
			func helper() int { os.Getpid(); return secret() }
			func TestThroughAHelper(t *testing.T) { helper() }
			func TestKept(t *testing.T) { if Kept() != limit { t.Fail() } }
			func TestChanged(t *testing.T) { if Changed() != limit { t.Fail() } }`,
	})
	today := module(t, map[string]string{
		"p.go":        "const limit = 4; func Kept() int { return 3 }; func Changed() int { return limit }",
		"new_test.go": `import "testing"; func TestOfToday(t *testing.T) {}`,
	})
	out := t.TempDir()
	if err := writeTests(release, today, out, []string{"."}); err != nil {
		t.Fatal(err)
	}
	test := exec.Command("go", "test", "-v", "-vet", "off", "-overlay", filepath.Join(out, "overlay.json"))
	test.Dir = today
	output, _ := test.CombinedOutput()
	results := string(output)
	if !strings.Contains(results, "PASS: TestKept") || !strings.Contains(results, "FAIL: TestChanged") || strings.Count(results, "RUN") != 2 {
		t.Errorf("want TestKept to pass, TestChanged to fail, and no other test:\n%s", results)
	}
	if leftOut, _ := os.ReadFile(filepath.Join(out, "left-out")); string(leftOut) != "p p_test.go: TestThroughAHelper needs secret\n" {
		t.Errorf("left out: %s", leftOut)
	}
}
