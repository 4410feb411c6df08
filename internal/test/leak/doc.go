// Package leak finds goroutines that tests have left behind.
//
//	func TestMain(m *testing.M) { leak.Main(m) }
//
// Only tests import it.
package leak
