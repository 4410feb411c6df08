//go:build !selection

package histories

import "github.com/hashicorp/memberlist"

// addSelection does nothing, because hashicorp/memberlist has no NodeSelectionDelegate.
func (p *process) addSelection(*memberlist.Config) {}
