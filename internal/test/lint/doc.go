// Package lint has only tests. They check the rules of this repository that a machine can check:
// imports point down, pure packages stay pure, nothing is global, links lead somewhere, and stated limits are those of the code.
package lint
