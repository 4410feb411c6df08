// Package lint has only tests. They check the rules of this repository that a machine can check:
// imports point down, pure packages stay pure, nothing is global, and links lead somewhere.
package lint
