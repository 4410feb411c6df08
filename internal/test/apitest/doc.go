// Package apitest has only tests: the black-box tests of package nekton. They use its exported API alone, and most run on the
// in-memory network of package nektontest, in virtual time. harness_test.go starts their clusters.
//
// The tests that need unexported names, and the examples, are beside the package itself.
package apitest
