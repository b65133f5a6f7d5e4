package config

import (
	"fmt"
	"io"
	"log/slog"
)

// checkLog validates the log settings.
func (c Config) checkLog() error {
	if c.LogFormat != "text" && c.LogFormat != "json" {
		return fmt.Errorf("--log-format %q: expected text or json", c.LogFormat)
	}
	return c.SetLevel(new(slog.LevelVar))
}

// SetLevel sets level to the one that is configured.
func (c Config) SetLevel(level *slog.LevelVar) error {
	if err := level.UnmarshalText([]byte(c.LogLevel)); err != nil {
		return fmt.Errorf("--log-level %q: expected debug, info, warn or error", c.LogLevel)
	}
	return nil
}

// LogHandler returns a handler that writes to w in the configured format.
func (c Config) LogHandler(w io.Writer, level slog.Leveler) slog.Handler {
	o := &slog.HandlerOptions{Level: level}
	if c.LogFormat == "json" {
		return slog.NewJSONHandler(w, o)
	}
	return slog.NewTextHandler(w, o)
}
