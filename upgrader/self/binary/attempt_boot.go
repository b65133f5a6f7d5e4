package binary

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// BootID returns the kernel's boot id.
func BootID() (string, error) {
	raw, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("read the boot id of the kernel: %w", err)
	}
	id := strings.TrimSpace(string(raw))
	if id == "" {
		return "", errors.New("read the boot id of the kernel: it is empty")
	}
	return id, nil
}
