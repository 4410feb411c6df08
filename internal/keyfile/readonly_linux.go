package keyfile

import "syscall"

// isReadOnly reports whether a file is on a mount that is read-only, so that nobody here can change its mode.
func isReadOnly(name string) bool {
	const readOnly = 1 // ST_RDONLY
	var mount syscall.Statfs_t
	return syscall.Statfs(name, &mount) == nil && mount.Flags&readOnly != 0
}
