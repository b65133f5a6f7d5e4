package binary

import (
	"context"
	"log/slog"
	"strings"
	"testing"
)

func TestHelp_NamesRequiredFlags(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	for _, args := range [][]string{{"--help"}, {"--binary", "/theseusd", "-h"}} {
		for name, err := range map[string]error{"heal": Heal(args, nil, log), "watch": Watch(context.Background(), args, nil, log)} {
			if err == nil || !strings.Contains(err.Error(), "--binary ") {
				t.Errorf("%s %q: %v", name, args, err)
			}
		}
	}
}
