// Package settings holds the drop-in to memberlist for each setting, argument and habit of an application. Each row of its table plays one
// story on memberlist, on the drop-in, and on both kinds of mixed cluster. A row fails if a step works on memberlist, but elsewhere fails
// or takes much longer. The drop-in must not panic or spin even where memberlist does.
//
//	NEKTON_LONG=1 go -C bench test ./settings -parallel 12
//	NEKTON_LONG=1 go -C bench test ./settings -v -run Settings/setup/Delegate
//
// It needs Linux, unshare and ip. story_test.go has the steps, and main_test.go the exemptions. The rows are in config_test.go,
// addresses_test.go, calls_test.go and habits_test.go.
package settings
